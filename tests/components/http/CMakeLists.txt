# The tests link troupe_runtime because it provides the event loop that the server runs on.
troupe_add_test(http
  SOURCES
    client_codec_test.cpp
    end_reason_test.cpp
    gzip_test.cpp
    http1_session_test.cpp
    http2_limits_test.cpp
    http2_session_test.cpp
    server_test.cpp
    uri_test.cpp
  LINKS troupe_http troupe_runtime nghttp2::nghttp2 OpenSSL::SSL)
