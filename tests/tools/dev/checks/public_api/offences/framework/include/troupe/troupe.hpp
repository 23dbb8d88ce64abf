#pragma once

#include <troupe/gone.hpp>
#include <troupe/node.hpp>
