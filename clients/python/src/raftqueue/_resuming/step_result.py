"""Converts the result of a step as its function's return annotation directs."""

import functools
import inspect
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, NamedTuple, get_args, get_origin, get_type_hints

from .._tasks.conversion import Convert, Converters, lossless


class StepResult(NamedTuple):
    dump: Convert
    load: Convert


_PLAIN = StepResult(lambda value: value, lambda value: value)


def step_result(function: Callable[..., Any]) -> StepResult:
    """A step can call any library's function, so an annotation is enforced only if the result needs it to become JSON."""
    dumping = Converters(dumps=True)
    try:
        hint = _return_annotation(function)
        dump = dumping.of(hint)
    except (NameError, AttributeError, TypeError, SyntaxError):  # The step fails later if its result is not plain JSON.
        return _PLAIN
    if not dumping.converts_objects:
        return _PLAIN
    load = Converters(dumps=False).of(hint)
    return StepResult(lossless(dump, load), load)


def _return_annotation(function: Callable[..., Any]) -> Any:
    function = inspect.unwrap(function)
    if isinstance(function, functools.partial):
        return _return_annotation(function.func)
    hint = function if isinstance(function, type) else get_type_hints(function).get("return", Any)
    return get_args(hint)[-1] if get_origin(hint) in (Awaitable, Coroutine) and get_args(hint) else hint
