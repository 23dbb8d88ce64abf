#include "queue.hpp"

void queue::pop() {}
