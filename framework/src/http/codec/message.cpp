#include "http/codec/message.hpp"
