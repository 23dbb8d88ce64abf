// Detects the sanitizer that the code is compiled with. GCC and Clang announce it in different ways.
#pragma once

#ifdef __clang__
#define TROUPE_HAS_ASAN __has_feature(address_sanitizer)
#define TROUPE_HAS_TSAN __has_feature(thread_sanitizer)
#elif defined(__SANITIZE_ADDRESS__)
#define TROUPE_HAS_ASAN 1
#define TROUPE_HAS_TSAN 0
#elif defined(__SANITIZE_THREAD__)
#define TROUPE_HAS_ASAN 0
#define TROUPE_HAS_TSAN 1
#else
#define TROUPE_HAS_ASAN 0
#define TROUPE_HAS_TSAN 0
#endif
