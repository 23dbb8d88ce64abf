# Sourced by tools/dev/bench.
#
# gRPC benchmark. h2load sends the same 64-byte echo to a gRPC C++ server, and through a gateway to a Troupe service in
# the gateway's process. Each server has one core for all of its threads, and h2load has another. The servers take turns
# in each of three rounds. Takes about two minutes.
#
#   tools/dev/bench grpc             200,000 calls per run
#   tools/dev/bench grpc 1000000     1,000,000 calls per run

packages+=(libgrpc++-dev protobuf-compiler-grpc nghttp2-client curl)
prepare troupe_echo_server grpc_echo_server
calls=${1:-200000}
work_dir=$(mktemp -d)
cd "$work_dir"
trap 'jobs -p | xargs -r kill; rm -rf "$work_dir"' EXIT
read -r server_core client_core < <(first_and_last_core)
headers=(-H 'content-type: application/grpc' -H 'te: trailers')

# A gRPC frame of 68 bytes with {id: 1, body: 64 bytes}. The fields have the same numbers in both schemas.
printf '\x00\x00\x00\x00\x44\x08\x01\x12\x40%064d' 0 > request

fail() { say "$1"; exit 1; }

# Makes one call, and checks that it returns the request's message with the status OK.
check_response() {
  curl -sS --http2-prior-knowledge "${headers[@]}" --data-binary @request -D trailers -o response "$1"
  grep -q '^grpc-status: 0' trailers || fail "$1 did not return grpc-status 0: $(cat trailers)"
  cmp -s request response || fail "$1 did not echo the request"
}

# measure URL CALLS CONNECTIONS STREAMS: prints the calls per second.
#
# h2load does not read grpc-status. A failed unary call has no response message, however, so the number of bytes
# received shows whether every call succeeded.
measure() {
  taskset -c "$client_core" h2load "${headers[@]}" -d request -n "$2" -c "$3" -m "$4" "$1" > report
  grep -qF "($(($2 * $(wc -c < request)))) data" report || fail "some calls to $1 failed: $(cat report)"
  awk '/^finished in/ { printf "%.0f", $4 }' report
}

# run_server LABEL PATH COMMAND...: starts a server, and prints one row of results.
run_server() {
  local label=$1 path=$2 address url one_connection many_connections
  shift 2
  mkfifo address
  taskset -c "$server_core" "$@" > address &
  read -r address < address
  url=http://$address$path
  check_response "$url"
  measure "$url" $((calls / 10)) 1 64 > /dev/null  # warm-up
  one_connection=$(measure "$url" "$calls" 1 64)
  many_connections=$(measure "$url" "$calls" 64 1)
  printf '%-34s %26s %26s\n' "$label" "$one_connection" "$many_connections"
  kill $!
  wait $! || true
  rm address
}

gateway=(--gateway.listen 127.0.0.1:0 --gateway.expose bench.Echo.echo)
printf '%-34s %26s %26s\n' 'Calls/s over TCP on loopback' '1 connection x 64 calls' '64 connections x 1 call'
for round in 1 2 3; do
  run_server "round $round, gRPC C++" /bench.EchoService/Echo grpc_echo_server unary
  run_server "round $round, Troupe, event loop" /bench.Echo/Echo troupe_echo_server "${gateway[@]}" \
    --service bench.Echo:hosting.runs_on=event_loop
  run_server "round $round, Troupe, thread pool" /bench.Echo/Echo troupe_echo_server "${gateway[@]}"
done
