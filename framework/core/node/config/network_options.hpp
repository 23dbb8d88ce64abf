// The option tables of the sections `connections` and `keepalive`.
#pragma once

#include <troupe/options/network.hpp>

#include "base/option_list.hpp"

namespace troupe {

option_list<connection_options> connection_option_list();
option_list<keepalive_options> keepalive_option_list();

}  // namespace troupe
