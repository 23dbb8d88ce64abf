# Shell helpers for the scripts that drive the dashboard in Chromium. Source build.bash first.
#
#   prepare_browser_script FILE   installs Chromium and the npm packages, and changes to a directory that has them and FILE
#   start_cluster ARGUMENT...     runs `troupe up`, sets dashboard_url and operator_token, and stops the cluster on exit

prepare_browser_script() {
  packages+=(chromium curl jq)
  command -v npm >/dev/null || packages+=(npm)
  install_packages
  mkdir -p "$troupe_root/build/browser"
  cd "$troupe_root/build/browser"
  cp "$troupe_root"/tests/end_to_end/page/{package.json,browser.mjs} "$1" .
  npm install --no-audit --no-fund --loglevel=error >&2
}

start_cluster() {
  local output
  trap 'kill $(jobs -p) 2>/dev/null || true; troupe down >/dev/null' EXIT
  output=$(troupe up "$@")
  dashboard_url=$(sed -n 's/^HTTP gateway: //p' <<<"$output")
  operator_token=$(sed -n 's/^Operator token, .*: //p' <<<"$output")
}
