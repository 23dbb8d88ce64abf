#!/usr/bin/env bash
# Checks that work that is ignored does not compile, even without -Werror. Usage: check_mistakes.sh COMPILER...
set -euo pipefail
expected=$(grep -n '// error$' mistakes.cpp | cut -d: -f1)
reported=$(LC_ALL=C "$@" -fsyntax-only mistakes.cpp 2>&1 | sed -n 's/^mistakes.cpp:\([0-9]*\):[0-9]*: error.*/\1/p' | uniq) || true
[ "$reported" = "$expected" ] || { echo "expected errors on the lines" $expected, "but got" $reported; exit 1; }
