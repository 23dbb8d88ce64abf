#pragma once
#include <troupe/node/node.hpp>
#include "api/task.hpp"
