#include "dashboard/dashboard_assets.hpp"

#include <algorithm>
#include <string>

namespace troupe::dashboard {

namespace {

constexpr std::string_view dashboard_prefix = "/page/";

const char* content_type_of(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return "application/octet-stream";
}

}  // namespace

bool is_dashboard_path(std::string_view path) {
  return path == "/" || path == "/favicon.ico" || path.starts_with(dashboard_prefix);
}

http::reply dashboard_reply(std::string_view path) {
  if (path == "/favicon.ico") return {204, ""};  // Browsers would log a 404 as an error.
  const auto name = path == "/" ? "index.html" : path.substr(dashboard_prefix.size());
  const auto assets = page_files();
  const auto found = std::ranges::find(assets, name, &page_file::name);
  if (found == assets.end())
    return http::error_reply(error{code::not_found, "unknown dashboard file '" + std::string(name) + "'"});
  return {200, std::string(found->text), content_type_of(name)};
}

}  // namespace troupe::dashboard
