"""Failures of servers, and what a process does: threads, signals, fork and exit."""

import asyncio
import concurrent.futures
import itertools
import os
import threading

import pytest

import troupe
from conftest import TIMEOUT, run_script, wait_until

CONNECT = """
        import os, signal, sys, threading, time, troupe
        cluster = troupe.connect(sys.argv[1])
        probe = cluster.service("interop.Probe")
"""


def serving_nodes(probe):
    return {next(probe.count(last=1)).node for _ in range(30)}


def test_no_idempotent_call_fails_while_the_seed_and_a_replica_are_killed(servers):
    seed, second, _ = (servers.start("interop_probe_server") for _ in range(3))
    with troupe.connect(seed.address) as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        probe = cluster.service("interop.Probe")
        wait_until(lambda: len(serving_nodes(probe)) == 3)
        is_done, numbers = threading.Event(), itertools.count()

        def call_repeatedly():
            while not is_done.is_set():
                number = next(numbers)
                assert probe.echo(number=number, delay_millis=2).number == number

        callers = [threads.submit(call_repeatedly) for _ in range(4)]
        try:
            for victim in (seed, second):
                victim.kill()
                goal = next(numbers) + 1000
                wait_until(lambda: next(numbers) > goal + 300 or any(caller.done() for caller in callers))
            added = servers.start("interop_probe_server")
            wait_until(lambda: added.name in serving_nodes(probe))
        finally:
            is_done.set()
        for caller in callers:
            caller.result()


def test_a_stream_resumes_on_another_replica(servers):
    replicas = {server.name: server for server in (servers.start("interop_probe_server") for _ in range(2))}
    with troupe.connect(servers.all[0].address) as cluster:
        probe = cluster.service("interop.Probe")
        wait_until(lambda: len(serving_nodes(probe)) == 2)
        stream = probe.count(last=200, pause_millis=5)
        ticks = [next(stream)]
        replicas[ticks[0].node].kill()
        ticks += stream
    assert [tick.number for tick in ticks] == list(range(1, 201))
    assert ticks[-1].node != ticks[0].node


def test_one_live_address_is_enough(servers, address):
    gone = servers.start("interop_probe_server")
    gone.kill()
    gone.wait()
    for seeds in ([gone.address, address], [address, gone.address]):
        troupe.connect(seeds).close()
    with pytest.raises(troupe.Unavailable, match=gone.address):
        troupe.connect(gone.address)


def test_closing_the_cluster_ends_every_wait(cluster, probe):
    ticks = probe.count(last=2, pause_millis=10**6)
    next(ticks)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        waits = [threads.submit(probe.hold, id="closing"), threads.submit(next, ticks)]
        wait_until(lambda: probe.is_running(id="closing").running)
        cluster.close()
        for wait in waits:
            assert "this node is stopping" in wait.exception(TIMEOUT).message
    with pytest.raises(troupe.FailedPrecondition, match="closed"):
        probe.echo()


def test_ctrl_c_cancels_the_call(address):
    assert run_script(CONNECT + """
        def interrupt():
            while not probe.is_running(id="ctrl+c").running: pass
            os.kill(os.getpid(), signal.SIGINT)
        signal.signal(signal.SIGINT, signal.default_int_handler)
        threading.Thread(target=interrupt).start()
        try:
            probe.with_options(timeout=3600).hold(id="ctrl+c")
        except KeyboardInterrupt:
            while probe.is_running(id="ctrl+c").running: pass
            print("cancelled")
    """, address) == "cancelled"


@pytest.mark.parametrize("repetition", range(5))
def test_the_interpreter_exits_with_calls_in_flight(address, repetition):
    run_script(CONNECT + """
        import asyncio, itertools
        def call_forever():
            while True: probe.echo(text="a")
        def reconnect():
            while True: troupe.connect(sys.argv[1]).close()
        async def call_async():
            stub = await troupe.aio.connect(sys.argv[1]).service("interop.Probe")
            while True: await stub.echo()
        for work in (probe.hold, call_forever, reconnect, lambda: asyncio.run(call_async()),
                     lambda: all(probe.count(last=10**12))):
            threading.Thread(target=work, daemon=True).start()
        replies = probe.chat(lines=itertools.repeat("a"))
        time.sleep(0.2)
    """, address)


def test_a_forked_child_reconnects_and_leaves_its_parent_alone(address):
    assert run_script(CONNECT + """
        import asyncio
        ticks = probe.count(last=10**12)
        async_probe = asyncio.run(troupe.aio.connect(sys.argv[1]).service("interop.Probe"))
        def call_forever():
            while True: probe.echo(text="a")
        threading.Thread(target=call_forever, daemon=True).start()
        for number in range(10):
            if (child := os.fork()) == 0:
                assert probe.echo(number=number).number == asyncio.run(async_probe.echo(number=number)).number == number
                try:
                    next(ticks)
                except troupe.FailedPrecondition:
                    sys.exit(0)
                sys.exit("the child read its parent's stream")
            assert os.waitpid(child, 0)[1] == 0
        print(all(next(ticks).number == number for number in range(1, 20_000)))
    """, address) == "True"


def test_a_forked_child_does_not_need_the_seed(servers):
    seed, _ = servers.start("python_test_server_v2"), servers.start("interop_probe_server")
    assert run_script(CONNECT + """
        os.kill(int(sys.argv[2]), signal.SIGKILL)
        if os.fork() == 0:
            print(probe.echo(text="joined").text)
        else:
            os.wait()
    """, seed.address, str(seed.pid)) == "joined"


def test_calls_work_in_fork_hooks_and_end_in_a_child_that_forked_while_they_waited(address):
    assert run_script("""
        import os
        os.register_at_fork(before=lambda: probe.echo())
    """.rstrip(" ") + CONNECT + """
        def fork(*_):
            if os.fork():
                sys.exit(os.wait()[1])
        signal.signal(signal.SIGALRM, fork)
        signal.setitimer(signal.ITIMER_REAL, 0.2)
        try:
            probe.hold()
        except troupe.FailedPrecondition:
            print("ended")
    """, address) == "ended"


@pytest.mark.skipif("LD_PRELOAD" in os.environ, reason="UBSan needs descriptors of its own to check a vtable")
def test_a_lack_of_descriptors_is_an_error(address):
    run_script("""
        import os, resource, sys, troupe
        for limit in range(len(os.listdir("/proc/self/fd")), 30):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, 100))
            try:
                troupe.connect(sys.argv[1]).close()
            except troupe.ResourceExhausted:
                pass
    """, address)


def test_an_asyncio_client_stream_fails_while_its_iterator_waits(servers):
    server = servers.start("interop_probe_server")

    async def words():
        yield "a"
        server.kill()
        await asyncio.Future()

    async def main():
        async with troupe.aio.connect(server.address) as cluster:
            await (await cluster.service("interop.Probe")).with_options(timeout=2).join(words=words())

    with pytest.raises(troupe.StatusError):
        asyncio.run(main())


def test_multiprocessing(address):
    assert run_script(CONNECT + """
        import multiprocessing
        def echo(number): return probe.echo(number=number)
        with multiprocessing.get_context("fork").Pool(2) as pool:
            print(sum(reply.number for reply in pool.map(echo, range(100))))
    """, address) == "4950"
