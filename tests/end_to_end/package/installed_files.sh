#!/usr/bin/env bash
# Checks the installed programs, shell completions and man pages. The checks that need zsh, fish or groff are
# skipped if that program is not installed.
# usage: installed_files.sh PREFIX
set -eux
PATH=$1/bin:$PATH
cd "$1/share"

for program in gateway idl store; do test -x "$1/bin/troupe-$program"; done
test -f troupe/helm/Chart.yaml
. bash-completion/completions/troupe
COMP_LINE='troupe dra --reason' COMP_POINT=10 _troupe
[ "${COMPREPLY[*]}" = drain ]
if command -v zsh; then
  zsh -fc '_describe() { print -l ${(P)2} }; words=(troupe idl ""); CURRENT=3; . zsh/*/_troupe' | grep '^check:'
fi
if command -v fish; then
  fish --no-config -c 'source fish/*/troupe.fish; complete -C "troupe idl "' | grep '^check'
fi
if command -v groff; then
  [ -z "$(zcat man/man1/* | groff -k -man -Tutf8 -z -ww -Wbreak 2>&1)" ]
fi
