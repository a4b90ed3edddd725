"""Stores the fields of an exception as JSON, with their exact types."""

import sys
from datetime import timedelta
from enum import Enum
from typing import Any


def dump_value(value: Any) -> Any:
    """Represents each type other than a scalar or a list by an object with one member. Raises `TypeError` if it cannot."""
    kind = type(value)
    if value is None or kind in (bool, int, float, str):
        return value
    if kind is list:
        return list(map(dump_value, value))
    if kind is tuple:
        return {"tuple": list(map(dump_value, value))}
    if kind is dict:
        return {"dict": [dump_value(list(item)) for item in value.items()]}
    if kind is bytes:
        return {"bytes": value.decode("latin-1")}
    if kind is timedelta:
        return {"seconds": value.total_seconds()}
    if isinstance(value, Enum) and load_value(stored := {"enum": [class_path(kind), value.name]}) is value:
        return stored
    raise TypeError(kind)


def load_value(stored: Any) -> Any:
    if not isinstance(stored, dict):
        return list(map(load_value, stored)) if isinstance(stored, list) else stored
    ((kind, value),) = stored.items()
    if kind == "enum":
        return find_class(value[0], Enum)[value[1]]
    if kind == "bytes":
        return value.encode("latin-1")
    if kind == "seconds":
        return timedelta(seconds=value)
    return {"tuple": tuple, "dict": dict}[kind](load_value(value))


def class_path(kind: type) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def find_class(path: str, base: type = BaseException) -> Any:
    """Returns a subclass of `base` from a loaded module, or None."""
    module, _, name = path.partition(":")
    found: object = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, "__dict__", {}).get(part)  # A module's `__getattr__` could import other modules.
    return found if isinstance(found, type) and issubclass(found, base) else None
