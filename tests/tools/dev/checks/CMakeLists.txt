# Self-tests for the checkers that tools/dev/check runs. Each checker runs on a tree with violations and on a clean
# tree.

# troupe_test_checker(<checker> <the program that it runs>)
function(troupe_test_checker checker program)
  find_program(path ${program} NO_CACHE)
  if(path)
    add_test(NAME check_${checker}_self_test COMMAND sh "${CMAKE_CURRENT_SOURCE_DIR}/self_test.sh" ${checker})
    troupe_configure_test(check_${checker}_self_test LABEL style)
  else()
    troupe_skip_test(check_${checker}_self_test style "it needs ${program}")
  endif()
endfunction()

foreach(checker layers names snippets public_api)
  troupe_test_checker(${checker} python3)
endforeach()
troupe_test_checker(format clang-format-14)
troupe_test_checker(tidy clang-tidy-14)
troupe_test_checker(headers clang++-19)

add_test(NAME check_releases_self_test COMMAND python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/releases_test.py")
troupe_configure_test(check_releases_self_test LABEL extended SECONDS 180)
