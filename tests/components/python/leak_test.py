"""A million calls of all kinds, including failed and cancelled ones, leak no memory."""

import asyncio
import contextlib
import ctypes
import gc
import os
import sys

import troupe

CALLS_PER_ROUND = 10


class MallocInfo(ctypes.Structure):
    _fields_ = [(name, ctypes.c_size_t) for name in
                "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split()]


def measure():
    """Returns the bytes that malloc has handed out, the number of Python's objects, and the open descriptors."""
    gc.collect()
    mallinfo2 = ctypes.CDLL(None).mallinfo2
    mallinfo2.restype = MallocInfo
    info = mallinfo2()
    return info.uordblks + info.hblkhd, sys.getallocatedblocks(), len(os.listdir("/proc/self/fd"))


def blocking_round(probe, shelf):
    probe.echo(text="a", data=b"b", number=1 << 40)
    shelf.copy(name="pen", tags=["a"], stock={"a": 1}, from_={"condition": "LIKE_NEW"})
    with contextlib.suppress(troupe.NotFound):
        probe.fail(code=5, message="missing")
    with contextlib.suppress(troupe.DeadlineExceeded):
        probe.with_options(timeout=0).hold()
    with contextlib.suppress(TypeError):
        shelf.copy(tags=["a", 1])
    probe.join(words=["a", "b"])
    next(probe.count(last=3))


async def async_round(probe):
    held = asyncio.create_task(probe.hold())
    await probe.echo(text="a")
    held.cancel()
    assert [reply async for reply in await probe.chat(lines=["a"])] == ["a"]


def test_a_million_calls_leak_nothing(address, probe, shelf):
    async_probe = asyncio.run(troupe.aio.connect(address).service("interop.Probe"))

    async def async_rounds(count):
        for _ in range(count):
            await async_round(async_probe)

    def make_calls(count):
        for _ in range(count // CALLS_PER_ROUND):
            blocking_round(probe, shelf)
        asyncio.run(async_rounds(count // CALLS_PER_ROUND))

    make_calls(200_000)  # fills the node's bounded records of recent calls
    before = measure()
    make_calls(1_000_000)
    after = measure()
    print(before, after)
    # A leak of the smallest allocation in one kind of call would be 3.2 MB, or 100,000 objects.
    assert after[0] - before[0] < 1_000_000 and after[1] - before[1] < 1000 and after[2] <= before[2]
