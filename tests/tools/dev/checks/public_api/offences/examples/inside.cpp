#include <troupe/node.hpp>
#include <troupe/troupe.hpp>
