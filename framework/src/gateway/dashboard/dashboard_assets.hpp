// The page that a browser shows of the cluster: what is in the folder `page`, as it was at build time. What
// it shows it reads by admin_api.hpp, and calls as anybody does.
//
//   GET /               index.html
//   GET /page/NAME      the rest
#pragma once

#include <span>
#include <string_view>

#include <kj/async.h>
#include <kj/common.h>
#include <kj/compat/http.h>

#include "gateway/http/responder.hpp"

namespace troupe::gateway {

struct page_file {
  std::string_view name;
  std::string_view text;
};
/// Made by the build, in the order of their names.
std::span<const page_file> page_files();

/// Nothing where `path` is elsewhere.
kj::Maybe<kj::Promise<void>> show_page(kj::HttpMethod verb, std::string_view path, const responder& to);

}  // namespace troupe::gateway
