#pragma once

#include "retry/budget.hpp"
