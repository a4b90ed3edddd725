"""Rejects the values that would lose data in JSON. docs/reference/values.md lists the rules."""

from collections.abc import Callable, Mapping
from typing import Any, TypeVar

_T = TypeVar("_T")
_Path = tuple[object, ...]

_SCALARS = frozenset({str, int, float, bool, type(None)})


def convert_checked(value: object, convert: Callable[[Any], _T], name: str = "") -> _T:
    """Returns `convert(value)`, or raises a `TypeError` or `ValueError` with the member's path, which begins with `name`."""
    path = (name,) if name else ()
    try:
        converted = convert(value)
    except (TypeError, ValueError):
        _check(value, path, (), convert)
        raise
    if type(value) not in _SCALARS and not _is_plain(value):
        _check(value, path, (), None)
    return converted


def has_several_values(mapping: Any, key: object) -> bool:
    """The forms and query strings of Django, Flask and Starlette show only one value of a repeated key as an item."""
    return hasattr(type(mapping), "getlist") and len(mapping.getlist(key)) > 1


def _is_plain(container: Any) -> bool:
    """Every enqueue runs this, so it builds no paths, and uses loops, which are faster than generators."""
    if type(container) is dict:
        for key, item in container.items():
            if type(key) is not str or (type(item) not in _SCALARS and not _is_plain(item)):
                return False
    elif type(container) in (list, tuple):
        for item in container:
            if type(item) not in _SCALARS and not _is_plain(item):
                return False
    else:
        return isinstance(container, str | int | float)
    return True


def _check(value: Any, path: _Path, ancestors: tuple[int, ...], convert: Callable[[Any], object] | None) -> None:
    if id(value) in ancestors:
        raise ValueError(_describe(path, "the reference is circular")) from None
    ancestors = (*ancestors, id(value))
    if isinstance(value, Mapping):
        for key, item in value.items():
            if not isinstance(key, str):
                raise TypeError(_describe((*path, key), f"a key must be a string, but got {type(key).__name__}")) from None
            if has_several_values(value, key):
                raise TypeError(_describe((*path, key), "the key has several values, so use getlist")) from None
            _check(item, (*path, key), ancestors, convert)
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            _check(item, (*path, index), ancestors, convert)
    try:
        if convert:
            convert(value)
    except (TypeError, ValueError) as error:
        raise (TypeError if isinstance(error, TypeError) else ValueError)(_describe(path, str(error))) from None


def _describe(path: _Path, problem: str) -> str:
    return f"{'.'.join(map(str, path))}: {problem}" if path else problem
