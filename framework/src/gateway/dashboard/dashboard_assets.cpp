#include "gateway/dashboard/dashboard_assets.hpp"

#include <algorithm>
#include <string>

namespace troupe::gateway {

namespace {

const char* content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return "application/octet-stream";
}

}  // namespace

kj::Maybe<kj::Promise<void>> serve_dashboard(kj::HttpMethod method, std::string_view path,
                                             const responder& response) {
  constexpr std::string_view prefix = "/page/";
  if (path == "/favicon.ico") return response.send({204, ""});  // Browsers would log a 404 as an error.
  if (path != "/" && !path.starts_with(prefix)) return nullptr;
  const auto name = path == "/" ? "index.html" : path.substr(prefix.size());
  if (method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD)
    return response.send(
        error_reply(405, {code::unimplemented, "the dashboard accepts only GET and HEAD requests"}));
  const auto assets = page_files();
  const auto found = std::find_if(assets.begin(), assets.end(),
                                  [name](const page_file& asset) { return asset.name == name; });
  if (found == assets.end())
    return response.send(
        error_reply(error{code::not_found, "unknown dashboard file '" + std::string(name) + "'"}));
  return response.send({200, std::string(found->text), content_type_of(name)});
}

}  // namespace troupe::gateway
