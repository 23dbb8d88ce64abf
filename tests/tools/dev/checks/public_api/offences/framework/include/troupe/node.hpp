#pragma once

#include <caf/actor.hpp>
#include <kj/async.h>
#include <openssl/ssl.h>

#include "node/node_impl.hpp"
