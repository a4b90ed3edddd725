"""Stores an exception as JSON, and rebuilds it so that the same `except` clause matches."""

import contextlib
from types import MemberDescriptorType
from typing import Any

from .._error_text import message_of, native_field
from .._invocation import call_ending
from .._logs import valid_text
from .._models import Json
from .._options import encode
from .stored_value import class_path, dump_value, find_class, load_value

_MAX_MESSAGE_BYTES = 500
_MAX_DATA_BYTES = 1024
_MAX_LOST_NAMES = 20
_MAX_NAME_BYTES = 50


def dump_error(error: BaseException, max_causes: int = 2) -> Json:
    """Returns the stored form, whose `lost` names the parts that it lacks."""
    fields: Json = {}
    data: Json = {"fields": fields}
    lost = []
    base = next(each for each in type(error).__mro__ if find_class(class_path(each)) is each and _allocate(each) is not None)
    if base is not type(error):
        data["base"] = class_path(base)
        lost.append("class")
    for name, value in _fields(error).items():
        with contextlib.suppress(Exception):  # The field is recorded as lost.
            if len(encode(fields | (field := {name: dump_value(value)}))) <= _MAX_DATA_BYTES:
                fields |= field
        if name not in fields:
            lost.append(valid_text(name, _MAX_NAME_BYTES))
    if (cause := native_field(error, "__cause__")) is not None:
        if max_causes:
            data["cause"] = dump_error(cause, max_causes - 1)
        if not max_causes or "lost" in data["cause"]:
            lost.append("cause")
    if (message := valid_text(whole := message_of(error), _MAX_MESSAGE_BYTES)) != whole:
        lost.append("message")
    stored: Json = {"type": class_path(type(error)), "message": message, "data": data}
    return stored | {"lost": lost[:_MAX_LOST_NAMES]} if lost else stored


def load_error(stored: Json) -> tuple[BaseException, list[str]]:
    """Returns the exception, and the names of the parts that it lacks. It imports nothing, and calls no class's constructor."""
    data, message, lost = stored.get("data", {}), stored["message"], list(stored.get("lost", ()))
    fields: Json = {"args": [message]}
    for name, value in data.get("fields", {}).items():
        try:
            fields[name] = load_value(value)
        except (TypeError, ValueError, KeyError):  # For example, an enum is not loaded.
            lost.append(name)
    if "message" in data.get("cause", ()):
        fields["__cause__"], lost_of_cause = load_error(data["cause"])
        lost += ["cause"] if lost_of_cause else []

    def filled(error: BaseException) -> BaseException:
        for name, value in fields.items():
            with contextlib.suppress(Exception):  # A class can have read-only fields.
                BaseException.__setattr__(error, name, value)
        return error

    if (found := _allocate(find_class(data.get("base", stored["type"])))) is None:
        found, lost = Exception(), ["class", *lost]
    error = filled(found)
    if members := _overrides(error, message, lost):
        module, _, name = stored["type"].rpartition(":")
        with contextlib.suppress(Exception):  # The class is final.
            substitute = _allocate(type(name, (type(error),), {"__module__": module, **members}))
            error = error if substitute is None else filled(substitute)
    return error, list(dict.fromkeys(lost))


def _overrides(error: BaseException, message: str, lost: list[str]) -> dict[str, Any]:
    """Returns the members of a subclass that is printable, and whose lost fields raise `AttributeError`."""
    base: Any = type(error)

    def delegate(self: BaseException, name: str) -> Any:
        if name not in lost:
            with contextlib.suppress(Exception):  # The method may depend on a lost field.
                return base.__getattr__(self, name)
        raise AttributeError(f"The stored copy of this exception has no attribute {name!r}.", name=name, obj=self)

    members: dict[str, Any] = {}
    if hasattr(base, "__getattr__") and lost:
        members["__getattr__"] = delegate
    if "class" in lost or message_of(error) != message:
        members["__str__"] = lambda _: message
    if call_ending(repr, error)[1] is not None:
        members["__repr__"] = BaseException.__repr__
    return members


def _fields(error: BaseException) -> Json:
    slots = {}  # Native fields such as `errno` are slots, which `__dict__` omits.
    for owner in type(error).__mro__:
        for name, member in vars(owner).items():
            if isinstance(member, MemberDescriptorType) and (value := call_ending(member.__get__, error)[0]) is not None:
                slots[name] = value
    fields = {**slots, **native_field(error, "__dict__"), "args": list(native_field(error, "args"))}
    return {name: value for name, value in fields.items() if isinstance(name, str) and not name.startswith("__")}


def _allocate(error_class: Any) -> BaseException | None:
    for base in error_class.__mro__ if error_class else ():
        if base.__module__ == "builtins":
            with contextlib.suppress(TypeError):  # Only the base that determines the memory layout can allocate the class.
                error: BaseException = base.__new__(error_class)
                return error
    return None
