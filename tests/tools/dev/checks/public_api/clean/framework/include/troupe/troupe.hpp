#pragma once

#include <troupe/node.hpp>
