"""The extension module; see module.cpp."""

from typing import Any

def __getattr__(name: str) -> Any: ...
