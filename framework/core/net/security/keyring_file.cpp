#include "net/security/keyring_file.hpp"

#include "base/redaction.hpp"
#include "net/security/private_file.hpp"

namespace troupe::security {

result<keyring> read_keyring_file(const std::string& path) {
  auto text = read_private_file("the keyring", path);
  if (!text && text.error().code == code::not_found)
    return error{code::not_found, "the keyring " + redact(path) +
                                      " does not exist; create it with 'troupe keyring new " +
                                      (may_contain_secret(path) ? "FILE" : path) + "'"};
  if (!text) return text.error();
  auto keys = parse_keyring(*text);
  wipe(*text);
  if (!keys)
    return error{keys.error().code, "cannot parse the keyring " + path + ", " + keys.error().message};
  if (keys->primary() == nullptr)
    return error{
        code::invalid_argument,
        "the keyring " + path +
            " has no usable key; add the cluster key to it, or create a new file with 'troupe keyring new'"};
  return keys;
}

result<void> write_keyring_file(const std::string& path, const keyring& keys) {
  auto text = to_text(keys);
  auto status = write_private_file("the keyring", path, text);
  wipe(text);
  return status;
}

}  // namespace troupe::security
