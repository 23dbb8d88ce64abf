"""The node behind a `Cluster`: its start, its log, and what happens to it at a fork and at exit."""

import atexit
import contextlib
import copy
import logging
import os
import threading
import time
import weakref
from collections.abc import Iterable
from typing import Any

from . import _native, _types, _waiting, errors
from ._schema import Schema

logger = logging.getLogger("troupe")
_LOG_LEVELS = (logging.DEBUG, logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR, logging.CRITICAL)  # spdlog's

_clients: "set[weakref.ref[Client]]" = set()  # Unlike a WeakSet, it can be copied while another thread adds to it.


def _all_clients() -> "list[Client]":
    return [client for reference in _clients.copy() if (client := reference())]


def _forward_logs(logs: Any) -> None:
    while (entries := logs.take()) is not None:
        for level, text in entries:
            logger.log(_LOG_LEVELS[level], "%s", text)
        _waiting.wait_until_readable(logs)


class Client:
    """Thread-safe."""

    def __init__(self, address: str | Iterable[str], settings: dict[str, Any]) -> None:
        self._seeds = address.split(",") if isinstance(address, str) else list(address)
        if not self._seeds or not all(isinstance(seed, str) for seed in self._seeds):
            raise TypeError(f"the address must be 'HOST:PORT' or a list of these, not {address!r}")
        self._settings = {name: os.fsencode(value) for name, value in settings.items() if value is not None}
        self._native: Any = None  # None in a forked child, until it first uses the client
        self._addresses_at_fork: list[str] = []
        self._schemas: dict[str, Schema] = {}
        self._log_thread: threading.Thread | None = None
        self._lock = threading.RLock()  # held while the node starts or stops
        self._failure: errors.StatusError | None = None  # of the latest attempt to join
        self._is_closed = False
        _clients.add(weakref.ref(self, _clients.discard))

    def connect(self) -> None:
        earlier_failure = self._failure
        with self._lock:
            _waiting.exit_if_daemon()
            if self._is_closed:
                raise errors.FailedPrecondition("the connection to the cluster has been closed", may_have_executed=False)
            if self._native is not None:
                return
            if self._failure and self._failure is not earlier_failure:  # The threads that waited share one attempt.
                raise copy.copy(self._failure)
            seeds = list(dict.fromkeys(self._seeds + self._addresses_at_fork))
            level = "debug" if logger.isEnabledFor(logging.DEBUG) else "info"
            try:
                self._native = _native.connect(list(map(os.fsencode, seeds)), {**self._settings, "log_level": level})
            except errors.StatusError as failure:
                self._failure = copy.copy(failure)
                raise
            thread = threading.Thread(target=_forward_logs, args=(self._native.logs(),), name="troupe-log", daemon=True)
            thread.start()
            self._log_thread = thread

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            if self._native is not None:
                self._native.stop()
        if self._log_thread and self._log_thread is not threading.current_thread():
            self._log_thread.join(timeout=1)

    def forget_parent(self) -> None:
        if self._native is not None:
            self._addresses_at_fork = self._native.addresses_at_fork()
        self._native = self._log_thread = None
        self._lock = threading.RLock()

    async def connection(self, mode: _waiting.Mode) -> Any:
        _waiting.exit_if_daemon()
        if self._native is None:
            await mode.offload(self.connect)
        return self._native

    async def schema(self, mode: _waiting.Mode, service: str, timeout: float) -> Schema:
        """Returns the current schema. Waits `timeout` seconds for a replica, and for a fetch of at most about 4 s."""
        connection = await self.connection(mode)
        started = time.monotonic()
        while True:
            waited = time.monotonic() - started
            try:
                if schema := self.current_schema(service):
                    return schema
            except errors.Unavailable:  # The node tries again.
                if waited > timeout:
                    raise
            if waited > timeout and service not in (names := connection.service_names()):
                raise errors.Unavailable(f"no live node serves '{service}'{_types.suggest(service, names)}",
                                         may_have_executed=False)
            await mode.sleep(min(waited + 0.001, 0.05))

    def current_schema(self, service: str) -> Schema | None:
        """Returns None if it would have to wait."""
        native = self._native and self._native.find_schema(service)
        if native is None:
            return None
        schema = self._schemas.get(service)
        if schema is None or schema.native is not native:
            schema = self._schemas[service] = Schema(service, native)
        return schema


def _forget_parent() -> None:
    for client in _all_clients():
        client.forget_parent()


@atexit.register
def _close_all() -> None:
    """The node's threads must end before the libraries that they use are destroyed."""
    _waiting.is_exiting = True
    for client in _all_clients():
        with contextlib.suppress(KeyboardInterrupt):
            client.close()


os.register_at_fork(after_in_child=_forget_parent)
