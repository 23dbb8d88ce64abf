# Sourced by tools/dev/bench.
#
# Measures what `troupe attach` adds to a 64-byte call to a gRPC C++ server. The same client calls the server directly,
# through nginx's grpc_pass, and through a gateway and an attached node. The CPU time is that of the processes between
# the client and the server. Takes about a minute.
#
#   tools/dev/bench attach        3 seconds per measurement
#   tools/dev/bench attach 10     10 seconds per measurement

packages+=(libgrpc++-dev protobuf-compiler-grpc curl jq)
prepare troupe_command troupe_attach grpc_echo_server grpc_echo_client
unpack_package nginx
PATH=$PATH:/usr/sbin
seconds=${1:-3}
work_dir=$(mktemp -d)
cd "$work_dir"
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work_dir"' EXIT

# start NAME COMMAND...: starts a process, and sets the variables NAME to the address that it prints and NAME_pid.
start() {
  "${@:2}" > "$1.out" 2> "$1.log" &
  declare -g "$1_pid=$!"
  timeout 10 sh -c "until [ -s $1.out ]; do sleep 0.05; done" || { say "$2 did not start: $(cat "$1.log")"; exit 1; }
  declare -g "$1=$(sed -n '1s|.*/||;1p' "$1.out")"
}

# measure LABEL ADDRESS PID...: prints one row of results.
measure() {
  local label=$1 address=$2 pids=("${@:3}") one many
  run_client() { grpc_echo_client "$address" --seconds "$seconds" "$@" ${pids[@]/#/--server-pid }; }
  one=$(run_client --concurrency 1 | jq -r '[.p50_us, .p99_us, .server_cpu_us_per_call] | map(round) | @tsv')
  many=$(run_client --concurrency 64 | jq -r '[.calls_per_s, .server_cpu_us_per_call] | map(round) | @tsv')
  printf "$row" "$label" $one $many
}

start server grpc_echo_server unary
troupe keyring new cluster.key > /dev/null
node=(--cluster bench --listen 127.0.0.1:0 --keyring cluster.key)
proto=$troupe_root/tools/dev/benchmarks/echo/echo.proto
start attached troupe attach "$server" --proto "$proto" -I "${proto%/*}" --expose "${node[@]}"
start gateway troupe gateway --gateway.listen 127.0.0.1:0 --gateway.dashboard false "${node[@]}" --join "$attached"
timeout 20 sh -c "until curl -fs --noproxy '*' $gateway/ready/bench.EchoService > /dev/null; do sleep 0.1; done"

nginx_listen=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
cat > nginx.conf <<END
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  $(printf '%s_temp_path temp; ' client_body proxy fastcgi scgi uwsgi)
  keepalive_requests 100000000;
  upstream server { server $server; keepalive 64; keepalive_requests 100000000; }
  server { listen $nginx_listen http2; location / { grpc_pass grpc://server; } }
}
END
nginx -p . -c nginx.conf -e nginx.log &
nginx_pid=$!

row='%-20s %10s %10s %14s %16s %14s\n'
printf "$row" '' '1 call' '' '' '64 calls' ''
printf "$row" Path 'p50 (us)' 'p99 (us)' 'CPU/call (us)' 'Calls/s' 'CPU/call (us)'
for round in 1 2 3; do
  measure direct "$server"
  measure nginx "$nginx_listen" "$nginx_pid"
  measure 'gateway and attach' "$gateway" "$gateway_pid" "$attached_pid"
done
