#include "protobuf/service_mapping.hpp"
