"""The two ways to wait: by blocking, and with asyncio.

Every operation is written once, as a coroutine that takes one of the two modes. In the blocking mode it never
suspends, so `run` completes it in a single step.
"""

import asyncio
import contextvars
import os
import select
import threading
import time
import weakref
from collections.abc import AsyncIterable, AsyncIterator, Callable, Coroutine
from typing import Any, TypeVar

from . import _native, errors

T = TypeVar("T")
Register = Callable[[Any], Any]  # passes a wakeup to the native code that will set it

is_exiting = False


def exit_if_daemon() -> None:
    """Ends a daemon thread quietly once the interpreter exits, because a traceback at that point can abort the process.

    By then, all threads other than the main one are daemons.
    """
    if is_exiting and threading.current_thread() is not threading.main_thread():
        raise SystemExit


def run(operation: Coroutine[Any, Any, T]) -> T:
    try:
        operation.send(None)
    except StopIteration as finished:
        return finished.value  # type: ignore[no-any-return]
    raise AssertionError("a blocking operation was suspended")


def require_no_event_loop(subject: str) -> None:
    if asyncio._get_running_loop() is not None:
        raise RuntimeError(f"{subject} would block the running event loop; connect with troupe.aio.connect() and await "
                           "it, or run it with asyncio.to_thread()")


def wait_until_readable(source: Any, timeout: float | None = None) -> None:
    # gevent replaces the functions of `select`, and eventlet removes `poll`.
    if not hasattr(select, "poll"):
        select.select([source], [], [], timeout)
        return
    poller = select.poll()
    poller.register(source.fileno(), select.POLLIN)
    poller.poll(timeout and timeout * 1000)


class Blocking:
    is_async = False

    def __init__(self) -> None:
        self._threads = threading.local()

    async def wait(self, register: Register) -> None:
        threads = self._threads
        try:
            notifier = threads.notifier
        except AttributeError:
            notifier = threads.notifier = _native.Notifier()
        wakeup = notifier.make_wakeup()
        register(wakeup)
        while True:
            # The timeout matters only after a fork, or if a call in a signal handler has drained the notification.
            wait_until_readable(notifier, 0.5)
            if self._threads is not threads:
                raise errors.FailedPrecondition("this call was started before the process forked, and continues in the parent")
            notifier.drain()
            if wakeup.is_set():
                return

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def offload(self, function: Callable[[], T]) -> T:
        return function()

    async def next_item(self, items: Any, end: object) -> Any:
        return next(items, end)

    def iterate(self, items: Any) -> Any:
        return iter(items)

    def spawn(self, operation: Coroutine[Any, Any, None]) -> Callable[[], object]:
        """Runs `operation` concurrently. Returns a function that interrupts it, as far as that is possible."""
        context = contextvars.copy_context()
        threading.Thread(target=context.run, args=(run, operation), name="troupe-sender", daemon=True).start()
        return lambda: None


class _LoopWaiter:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.notifier = _native.Notifier()
        self.futures: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(self.notifier.fileno(), self._wake)

    def _wake(self) -> None:
        for token in self.notifier.drain():
            if (future := self.futures.get(token)) and not future.done() and not is_exiting:
                future.set_result(None)


class Asyncio:
    is_async = True

    def __init__(self) -> None:
        self._loops: weakref.WeakKeyDictionary[Any, _LoopWaiter] = weakref.WeakKeyDictionary()

    async def wait(self, register: Register) -> None:
        loop = asyncio.get_running_loop()
        waiter = self._loops.get(loop) or self._loops.setdefault(loop, _LoopWaiter(loop))
        wakeup = waiter.notifier.make_wakeup()
        register(wakeup)
        token = wakeup.token()
        future = waiter.futures[token] = loop.create_future()
        try:
            await future
        finally:
            del waiter.futures[token]

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def offload(self, function: Callable[[], T]) -> T:
        return await asyncio.to_thread(function)

    async def next_item(self, items: Any, end: object) -> Any:
        if isinstance(items, AsyncIterator):
            return await anext(items, end)
        await asyncio.sleep(0)  # A fast service could otherwise keep all other tasks waiting.
        return next(items, end)

    def iterate(self, items: Any) -> Any:
        return aiter(items) if isinstance(items, AsyncIterable) else iter(items)

    def spawn(self, operation: Coroutine[Any, Any, None]) -> Callable[[], object]:
        task = asyncio.create_task(operation)
        return lambda: task.done() or task.get_loop().is_closed() or task.get_loop().call_soon_threadsafe(task.cancel)


Mode = Blocking | Asyncio
BLOCKING, ASYNCIO = Blocking(), Asyncio()


def _forget_notifiers() -> None:
    """A child shares its parent's descriptors, and must not take the parent's notifications."""
    BLOCKING._threads = threading.local()
    ASYNCIO._loops = weakref.WeakKeyDictionary()


os.register_at_fork(after_in_child=_forget_notifiers)
