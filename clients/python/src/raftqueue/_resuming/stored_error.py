"""Stores an exception as JSON, and rebuilds it so that the same `except` clause matches."""

import contextlib
import json
import sys
from datetime import timedelta
from types import MemberDescriptorType
from typing import Any

from .._logs import valid_text
from .._models import Json
from .._options import ENCODING_ERRORS, encode

_MAX_MESSAGE_BYTES = 500
_MAX_DATA_BYTES = 1024


def dump_error(error: BaseException) -> tuple[Json, bool]:
    """Returns the stored form, and whether that is complete."""
    message, fields = _message(error), _fields(error)
    data: Json = {}
    for name, value in fields.items():
        section, plain = ("seconds", value.total_seconds()) if isinstance(value, timedelta) else ("fields", value)
        extended = data | {section: data.get(section, {}) | {name: plain}}
        with contextlib.suppress(*ENCODING_ERRORS):  # The field is left out, which makes the stored form incomplete.
            if len(encoded := encode(extended)) <= _MAX_DATA_BYTES and (decoded := json.loads(encoded)) == extended:
                data = decoded
    has_all_fields = sum(map(len, data.values())) == len(fields)
    base = next(each for each in type(error).__mro__ if _find(_path(each)) is each and _allocate(each) is not None)
    if base is not type(error):
        data["base"] = _path(base)
    stored = {"type": _path(type(error)), "message": valid_text(message, _MAX_MESSAGE_BYTES), "data": data}
    return stored, has_all_fields and base is type(error) and stored["message"] == message and error.__cause__ is None


def load_error(stored: Json) -> tuple[BaseException, bool]:
    """Returns the exception, and whether it has its original class. It imports nothing, and calls no class's constructor."""
    data, message = stored.get("data", {}), stored["message"]
    fields = {"args": [message], **data.get("fields", {})}
    fields |= {name: timedelta(seconds=seconds) for name, seconds in data.get("seconds", {}).items()}

    def filled(error: BaseException) -> BaseException:
        for name, value in fields.items():
            with contextlib.suppress(AttributeError, TypeError):  # A native class can have read-only fields.
                BaseException.__setattr__(error, name, value)
        return error

    found = _allocate(_find(data.get("base", stored["type"])))
    error, has_class = filled(Exception() if found is None else found), found is not None and "base" not in data
    if not has_class or _message(error) != message:
        # A subclass supplies the original name, and the message of a class that formats it from fields that were not stored.
        module, _, name = stored["type"].rpartition(":")
        with contextlib.suppress(TypeError):  # The class is final.
            substitute = _allocate(type(name, (type(error),), {"__module__": module, "__str__": lambda _: message}))
            error = error if substitute is None else filled(substitute)
    return error, has_class


def _fields(error: BaseException) -> Json:
    # Native fields such as `errno` are slots, which `vars` omits.
    members = [each for owner in type(error).__mro__ for each in vars(owner).items() if isinstance(each[1], MemberDescriptorType)]
    slots = {name: value for name, _ in members if (value := getattr(error, name, None)) is not None}
    return {
        name: value for name, value in {**slots, **vars(error), "args": list(error.args)}.items() if not name.startswith("__")
    }


def _message(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return "<exception str() failed>"


def _path(error_class: type) -> str:
    return f"{error_class.__module__}:{error_class.__qualname__}"


def _find(path: str) -> type[BaseException] | None:
    module, _, name = path.partition(":")
    found: object = sys.modules.get(module)
    for part in name.split("."):
        found = getattr(found, "__dict__", {}).get(part)  # A module's `__getattr__` could import other modules.
    return found if isinstance(found, type) and issubclass(found, BaseException) else None


def _allocate(error_class: Any) -> BaseException | None:
    for base in error_class.__mro__ if error_class else ():
        if base.__module__ == "builtins":
            with contextlib.suppress(TypeError):  # Only the base that determines the memory layout can allocate the class.
                error: BaseException = base.__new__(error_class)
                return error
    return None
