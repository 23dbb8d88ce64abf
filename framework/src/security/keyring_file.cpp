#include "security/keyring_file.hpp"

#include "base/redaction.hpp"
#include "security/private_file.hpp"

namespace troupe::security {

result<keyring> read_ring_file(const std::string& path) {
  auto text = read_private_file("the keyring", path);
  if (!text && text.error().code == code::not_found)
    return error{code::not_found, "there is no keyring " + redact(path) + ": troupe keyring new " +
                                      (may_contain_secret(path) ? "FILE" : path) + " makes one"};
  if (!text) return text.error();
  auto read = parse_ring(*text);
  wipe(*text);
  if (!read) return error{read.error().code, "the keyring " + path + ", " + read.error().message};
  if (read->primary() == nullptr)
    return error{code::invalid_argument,
                 "the keyring " + path +
                     " has no key: put a cluster's key in, or make a new one elsewhere with "
                     "troupe keyring new"};
  return read;
}

result<void> write_ring_file(const std::string& path, const keyring& what) {
  auto text = to_text(what);
  auto written = write_private_file("the keyring", path, text);
  wipe(text);
  return written;
}

}  // namespace troupe::security
