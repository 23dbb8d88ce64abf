// spdlog's logger. Include this header instead of spdlog's own, to keep compile times down.
#pragma once

#include <spdlog/logger.h>

// With fmt 9, each translation unit that logs would compile fmt's whole formatter, which takes several
// seconds. libfmt already contains it. Later versions of fmt declare this themselves.
#if defined(SPDLOG_FMT_EXTERNAL) && !defined(FMT_HEADER_ONLY) && FMT_VERSION / 100 == 901
extern template void fmt::detail::vformat_to<char>(fmt::detail::buffer<char>&, fmt::string_view,
                                                   fmt::format_args, fmt::detail::locale_ref);
#endif
