"""Defines the systems, workloads and tables of the echo benchmarks. reference/benchmarks.md explains them."""

import dataclasses
import typing

from runner import Load, System

KIB, MIB = 1 << 10, 1 << 20
NODE_CLIENT, REPLAY_CLIENT = ("troupe_echo_client",), ("troupe_replay_client",)


def troupe(name, placement, *server_flags, client=NODE_CLIENT, unix_sockets=False):
    return System(f"Troupe, {name}", ("troupe_echo_server", f"--connections.unix-sockets={str(unix_sockets).lower()}",
                                      "--service", f"bench.Echo:hosting.runs_on={placement}", *server_flags), client)


def per_loop(loops, *server_flags):
    return troupe(f"{loops} event loop{'s' if loops > 1 else ''}", "per_loop", f"--event-loops={loops}", *server_flags,
                  client=REPLAY_CLIENT)


def with_certificates(name, *server_flags):
    return troupe(name, "event_loop", "--certificate=server.pem", *server_flags,
                  client=(*NODE_CLIENT, "--certificate", "caller.pem"))


POOL = troupe("thread pool", "pool")
EVENT_LOOP = troupe("event loop", "event_loop")
CAPNP = System("Cap'n Proto RPC", ("capnp_rpc_echo_server",), ("capnp_rpc_echo_client",))
TCP = System("Raw TCP", ("tcp_echo_server",), ("tcp_echo_client",))


def systems_for(load):
    """Returns the systems whose benchmark programs support the load."""
    systems = [POOL, EVENT_LOOP]
    if load.connections > 1:
        # A node does not open many connections to one replica.
        systems = [dataclasses.replace(system, client=REPLAY_CLIENT) for system in systems]
    if load.mode == "upload":
        return systems
    has_streams = load.mode == "stream" or load.background_stream_bytes
    systems.append(System("gRPC", ("grpc_echo_server", *([] if has_streams else ["unary"])), ("grpc_echo_client",)))
    if load.tls or load.replicas > 1 or load.background_bytes or load.background_stream_bytes:
        return systems
    return systems + ([TCP] if has_streams or load.rate else [CAPNP, TCP])


def troupe_variants(load):
    """Returns further configurations of Troupe, which have no counterpart in the other systems."""
    variants = [troupe("co_await", "event_loop", client=(*NODE_CLIENT, "--client-mode", "event_loop")),
                troupe("Unix socket", "event_loop", unix_sockets=True)]
    if load.tls:
        callers = [f"other-{number} node:caller" for number in range(100)]  # Every rule must list the caller.
        variants += [with_certificates("certificates"),
                     with_certificates("100 rules", *(f"--allow=bench.Echo.*: node:{name}" for name in callers))]
    return variants


class Cell(typing.NamedTuple):
    """One figure of a table. Cells with the same system and load share their runs."""
    system: System
    load: Load
    metric: str


def table(title, columns, systems=systems_for, **chart_options):
    """Returns an entry of benchmarks.toml, with cells instead of figures. `columns` maps names to (load, metric)."""
    rows = {}
    for load, metric in columns.values():
        for system in systems(load):
            rows.setdefault(system.name, []).append(Cell(system, load, metric))
    return {"title": title, "row_header": "System", "columns": list(columns), **chart_options, "rows": rows}


def throughput(title, loads, unit="calls"):
    return table(f"{title}: {unit} per second (higher is better)",
                 {name: (load, "calls_per_s") for name, load in loads.items()})


def in_flight(*levels, **options):
    return {f"{level:,} in flight": Load(concurrency=level, **options) for level in levels}


def open_loop(percentile):
    rates = [2_000, 10_000, 20_000, 50_000, 150_000]
    return table(f"Open loop: {percentile} latency in µs (lower is better)",
                 {f"{rate:,}/s": (Load(rate=rate), f"{percentile}_us") for rate in rates},
                 chart="lines", x_values=rates, x_label="Offered load in calls per second")


def comparison_tables():
    many_connections = Load(connections=1000, concurrency=1)
    bulk_data = {"16 MiB responses": Load(concurrency=1, background_bytes=16 * MIB),
                 "Stream of 64 KiB items": Load(concurrency=1, background_stream_bytes=64 * KIB)}
    return {
        "defaults": throughput("Three replicas with TLS", in_flight(1, 64, tls=True, replicas=3)),
        "echo": throughput("64-byte echo", in_flight(1, 64, 1024)),
        "echo-tls": throughput("64-byte echo with TLS", in_flight(1, 64, tls=True)),
        "open-loop-p50": open_loop("p50"),
        "open-loop-p99": open_loop("p99"),
        "connections": table("1,000 busy connections: cost at the server (lower is better)", {
            "CPU time per call in µs": (many_connections, "server_cpu_us_per_call"),
            "Peak memory in MiB": (many_connections, "server_mib")}),
        "echo-large": throughput("Large echoes", {"64 KiB x 16": Load(bytes=64 * KIB, concurrency=16),
                                                  "1 MiB x 1": Load(bytes=MIB, concurrency=1),
                                                  "1 MiB x 16": Load(bytes=MIB, concurrency=16)}),
        "head-of-line": table("Small calls next to bulk data: latency in µs", {
            f"{name}, {percentile}": (load, f"{percentile}_us")
            for name, load in bulk_data.items() for percentile in ("p50", "p99")}, chart="none"),
        "stream": throughput("One stream", {"64-byte items": Load(mode="stream", concurrency=1),
                                            "64 KiB items": Load(mode="stream", concurrency=1, bytes=64 * KIB)},
                             unit="items"),
    }


def scaling_table():
    one_loop, two_loops = (per_loop(loops, "--busy-time=20us") for loops in (1, 2))
    runs = {one_loop.name: (one_loop, Load(connections=4)), two_loops.name: (two_loops, Load(connections=4)),
            "Two nodes with 1 loop each": (one_loop, Load(connections=4, replicas=2))}
    return {"title": "One service instance per event loop, 20 µs of work per call", "row_header": "Server",
            "columns": ["Calls per second", "Generator's CPU use in % of a core"],
            "rows": {name: [Cell(*run, "calls_per_s"), Cell(*run, "client_cpu_percent")] for name, run in runs.items()}}


def instruction_tables(runner, calls):
    """Runs callgrind, and returns entries of benchmarks.toml."""
    def count(systems, load, sides):
        return {"title": "User-space instructions per call", "row_header": "System", "chart": "none",
                "columns": [f"{side.capitalize()} instructions" for side in sides],
                "rows": {system.name: [round(value) for value in
                                       runner.count_instructions(system, load, sides, calls).values()]
                         for system in systems}}

    return {"instructions": count([POOL, EVENT_LOOP], Load(), ["client", "server"]),
            "instructions-by-loops": count(map(per_loop, (1, 2, 4, 8)), Load(connections=8), ["server"])}


def detailed_table(load, name_filter):
    metrics = {"calls/s": "calls_per_s", "p50 µs": "p50_us", "p99 µs": "p99_us", "p99.9 µs": "p999_us",
               "client CPU µs": "client_cpu_us_per_call", "server CPU µs": "server_cpu_us_per_call",
               "RSS growth MiB": "grown_mib"}
    systems = [system for system in systems_for(load) + troupe_variants(load)
               if name_filter.lower() in system.name.lower()]
    return table(f"{load.bytes} bytes, mode {load.mode}, {load.concurrency} in flight",
                 {name: (load, metric) for name, metric in metrics.items()}, lambda _: systems)
