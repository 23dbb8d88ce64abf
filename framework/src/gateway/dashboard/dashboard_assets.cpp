#include "gateway/dashboard/dashboard_assets.hpp"

#include <algorithm>
#include <string>

namespace troupe::gateway {

namespace {

const char* type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return "application/octet-stream";
}

}  // namespace

kj::Maybe<kj::Promise<void>> show_page(kj::HttpMethod verb, std::string_view path, const responder& to) {
  constexpr std::string_view folder = "/page/";
  if (path == "/favicon.ico") return to.say({204, ""});  // browsers ask, and note a 404
  if (path != "/" && !path.starts_with(folder)) return nullptr;
  const auto name = path == "/" ? "index.html" : path.substr(folder.size());
  if (verb != kj::HttpMethod::GET && verb != kj::HttpMethod::HEAD)
    return to.say(refusal(405, {code::unimplemented, "the page is read by GET"}));
  const auto all = page_files();
  const auto found =
      std::find_if(all.begin(), all.end(), [name](const page_file& each) { return each.name == name; });
  if (found == all.end())
    return to.say(refusal(error{code::not_found, "the page has no file '" + std::string(name) + "'"}));
  return to.say({200, std::string(found->text), type_of(name)});
}

}  // namespace troupe::gateway
