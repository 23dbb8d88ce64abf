#pragma once

#include <troupe/gossip.capnp.h>

namespace troupe::membership {

wire::frame encode();

}
