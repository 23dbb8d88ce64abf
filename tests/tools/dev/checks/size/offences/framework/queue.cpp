#include "queue.hpp"

void queue::push() {}
