"""Finds what a value loses in its JSON form."""

import dataclasses
import functools
from collections.abc import Mapping
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any
from uuid import UUID

Difference = tuple[str, tuple[object, ...]]
"""A description, and the path from the outermost value to the one that differs."""

_COLLECTIONS = (list, tuple, set, frozenset)
_DATA = (str, bytes, int, float, Decimal, UUID, date, time, dict, *_COLLECTIONS)


def is_model(value: object) -> bool:
    """Returns whether this is a Pydantic 2 model or its class, without importing Pydantic."""
    return hasattr(value, "model_validate_json")


def find_difference(sent: Any, received: Any) -> Difference | None:
    """Returns the first difference. The kind of a collection and the name of a time zone do not count."""
    if sent is received:
        return None
    if isinstance(sent, Mapping) and isinstance(received, Mapping):
        return _in_members(sent, received)
    if isinstance(sent, _COLLECTIONS) and isinstance(received, _COLLECTIONS):
        if isinstance(sent, set | frozenset) or isinstance(received, set | frozenset):
            sent, received = sorted(sent, key=repr), sorted(received, key=repr)
        return _in_members(dict(enumerate(sent)), dict(enumerate(received)))
    name, is_same_type = type(sent).__name__, type(sent) is type(received)
    if (members := _members(sent)) is None:
        if _is_equal(sent, received):
            return None
    elif is_same_type:
        if is_model(sent) and (lost := sent.model_fields_set - received.model_fields_set):
            return "the field would be lost", (min(lost),)
        return _in_members(members, _members(received) or {})
    # The values themselves may be secret.
    return f"the {name} would change in JSON" if is_same_type else f"the {name} would arrive as {type(received).__name__}", ()


def _in_members(sent: Mapping[Any, Any], received: Mapping[Any, Any]) -> Difference | None:
    for key, value in sent.items():
        if key not in received:
            return "the item would be lost", (key,)
        if difference := find_difference(value, received[key]):
            return difference[0], (key, *difference[1])
    return None if len(sent) == len(received) else ("items would be added", ())


def _members(value: Any) -> dict[str, Any] | None:
    if is_model(value):
        return {name: getattr(value, name, None) for name in type(value).model_fields} | dict(value.model_extra or {})
    if dataclasses.is_dataclass(value):
        fields = dataclasses.fields(value)
        members = {field.name: getattr(value, field.name, None) for field in fields if field.init or field.compare}
        return members | _other_attributes(value, {field.name for field in fields})
    return None


def _other_attributes(value: Any, field_names: set[str]) -> dict[str, Any]:
    """Returns the data that `__post_init__` or a method has added. Caches, and objects such as locks, are not data."""
    cls: Any = type(value)
    return {
        name: attribute
        for name, attribute in getattr(value, "__dict__", {}).items()
        if name not in field_names
        and isinstance(attribute, _DATA)
        and not isinstance(getattr(cls, name, None), functools.cached_property)
    }


def _is_equal(sent: Any, received: Any) -> bool:
    if isinstance(sent, datetime | time) and isinstance(received, datetime | time):
        return sent.isoformat() == received.isoformat()  # In a repeated hour, times of different zones are never equal.
    if isinstance(sent, Decimal) and isinstance(received, Decimal) and sent.is_nan():
        return received.is_nan()
    cls: Any = type(sent)
    if cls.__eq__ is object.__eq__ and cls is type(received):  # A custom type in a model may have no equality.
        return find_difference(getattr(sent, "__dict__", None), getattr(received, "__dict__", None)) is None
    return (sent == received) is not False  # An array compares by element, and has no truth value.
