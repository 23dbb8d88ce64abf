"""Each kind of call, blocking and with asyncio."""

import asyncio
import itertools
import logging
import pickle
import sys
import threading
import types

import pytest

import troupe
from conftest import TIMEOUT, wait_until


def with_async_probe(address, test):
    async def main():
        async with troupe.aio.connect(address) as cluster:
            await asyncio.wait_for(test(await cluster.service("interop.Probe"), cluster), TIMEOUT)
    asyncio.run(main())


@pytest.mark.parametrize("code", range(1, 17))
def test_each_status_has_an_exception_with_details_and_attempts(probe, code):
    with pytest.raises(troupe.StatusError) as raised:
        probe.fail(code=code, message="no luck")
    for error in (raised.value, pickle.loads(pickle.dumps(raised.value))):
        assert type(error) is troupe.errors.class_of(code)
        assert (error.code, error.message, error.details.reason) == (code, "no luck", "requested")
        assert error.attempts[0].node == "node-1" and error.call_id in str(error)


def test_options(probe):
    received = []
    stub = probe.with_options(timeout=5, metadata={"tenant": "a"}).with_options(
        metadata=[("tenant", "b")], on_response_metadata=lambda *both: received.extend(both))
    reply = stub.inspect(key="tenant")
    assert reply.value == "b" and 0 < reply.remaining_millis <= 5000
    assert received == [[("echoed", "b")], [("echoed-bin", b"b")]]
    assert probe.inspect(key="tenant").value == ""
    for timeout in (0.05, 0, -1):
        with pytest.raises(troupe.DeadlineExceeded):
            probe.with_options(timeout=timeout).hold()


def test_streams(probe):
    assert [tick.number for tick in probe.count(last=5000)] == list(range(1, 5001))
    words = ["x" * 10_000] * 500  # more than the window of flow control
    assert probe.join(separator="-", words=words).text == "-".join(words)
    assert probe.join(words=[]).text == ""
    assert probe.join(words=(threading.current_thread().name for _ in "a")).text == "MainThread"
    replies = probe.chat(prefix=">", lines=words)
    assert replies.results.greeting == "hello"
    assert list(replies) == [">" + word for word in words]
    assert list(replies) == []


def test_a_failed_stream_keeps_failing(probe):
    ticks = probe.count(last=1, fail_at_end=True)
    assert next(ticks).number == 1
    for _ in range(2):
        with pytest.raises(troupe.Aborted) as raised:
            next(ticks)
        assert raised.value.details.reason == "requested"


def test_an_iterator_that_fails_never_ends_the_stream_normally(probe):
    def lines():
        yield "a"
        raise KeyError("broken")
    with pytest.raises(KeyError):
        probe.join(words=lines())
    with pytest.raises(KeyError):
        list(probe.chat(lines=lines()))
    with pytest.raises(TypeError, match="an item for interop.Probe.chat"):
        list(probe.chat(lines=["a", 1]))


@pytest.mark.parametrize("way", ["close", "drop"])
def test_leaving_a_stream_cancels_it(probe, way):
    ticks = probe.count(id=way, last=10**12)
    assert probe.is_running(id=way).running
    if way == "close":
        ticks.close()
        with pytest.raises(troupe.Cancelled):
            next(ticks)
    else:
        del ticks
    wait_until(lambda: not probe.is_running(id=way).running)


def test_closing_a_bidirectional_stream_ends_its_sender(probe):
    with probe.chat(lines=itertools.repeat("x" * 10_000)) as replies:
        next(replies)
    wait_until(lambda: all(thread.name != "troupe-sender" for thread in threading.enumerate()))


def test_asyncio(address):
    async def words():
        for word in "abc":
            yield word

    async def test(probe, cluster):
        replies = await asyncio.gather(*(probe.echo(number=number) for number in range(200)))
        assert [reply.number for reply in replies] == list(range(200))
        assert [tick.number async for tick in await probe.count(last=300)] == list(range(1, 301))
        assert (await probe.join(words=words())).text == (await probe.join(words=["a", "bc"])).text == "abc"
        assert [reply async for reply in await probe.chat(prefix=">", lines=words())] == [">a", ">b", ">c"]
        with pytest.raises(troupe.NotFound):
            await probe.fail(code=5)
        async with await cluster.topic("async").subscribe() as messages:
            await cluster.topic("async").publish("hello")
            assert (await anext(messages)).value == "hello"
    with_async_probe(address, test)


def test_cancelling_a_task_cancels_its_call(address):
    async def test(probe, _):
        ticks = await probe.count(id="stream task", last=2, pause_millis=10**6)
        await anext(ticks)
        for name, operation in (("task", probe.hold(id="task")), ("stream task", ticks.__anext__())):
            task = asyncio.create_task(operation)
            while not (await probe.is_running(id=name)).running:
                pass
            task.cancel()
            while (await probe.is_running(id=name)).running:
                pass
    with_async_probe(address, test)


def test_a_blocking_call_in_an_event_loop_is_an_error(probe):
    async def main():
        with pytest.raises(RuntimeError, match="troupe.aio"):
            probe.echo()
        assert (await asyncio.to_thread(probe.echo, text="a")).text == "a"
    asyncio.run(main())


def test_virtual_actors(cluster, shelf):
    counters = cluster.service("test.Counter")
    assert counters.actor(7).add(amount=2).total == 2
    once = counters.with_options(idempotency_key="order-1")
    assert once.add(counter_id=7, amount=3).total == once.actor(7).add(amount=3).total == 5
    with pytest.raises(TypeError, match="actor key is missing"):
        counters.add(amount=1)
    with pytest.raises(TypeError, match="stub of the actor 7"):
        counters.actor(7).add(counter_id=8)
    with pytest.raises(TypeError, match="not a virtual actor"):
        shelf.actor(7)


def test_topics(cluster, shelf):
    items = cluster.topic("items", shelf.types.Item)
    first = items.publish({"name": "pen"})
    with items.subscribe() as new, items.subscribe(from_oldest=True) as retained:
        items.publish(shelf.types.Item(name="ink"))
        assert next(new).value.name == "ink"
        assert (next(retained).value.name, retained.position) == ("pen", first)
    assert next(items.subscribe(after=first)).value.name == "ink"
    with pytest.raises(troupe.DataLoss, match="is not a str"):
        next(cluster.topic("items").subscribe(from_oldest=True))
    cluster.service("troupe.Topic").publish(topic="raw", data=b"a")
    with pytest.raises(troupe.DataLoss, match="is not a str"):
        next(cluster.topic("raw").subscribe(from_oldest=True))


def test_the_current_span_is_the_parent(shelf, monkeypatch):
    state = types.SimpleNamespace(to_header=lambda: "a=b")
    context = types.SimpleNamespace(is_valid=True, trace_id=0xabc, span_id=1, trace_flags=1, trace_state=state)
    span = types.SimpleNamespace(get_span_context=lambda: context)
    monkeypatch.setitem(sys.modules, "opentelemetry.trace", types.SimpleNamespace(get_current_span=lambda: span))
    reply = shelf.trace()
    assert (reply.id, reply.state) == (f"{0xabc:032x}", "a=b")


def test_logs_go_to_logging(address, caplog):
    with caplog.at_level(logging.INFO, "troupe"):
        troupe.connect(address).close()
    assert any(record.name == "troupe" and "shutting down" in record.message for record in caplog.records)
