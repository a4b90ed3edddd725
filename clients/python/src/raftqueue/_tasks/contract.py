"""What a task's annotations say about its payload and its result."""

import inspect
from collections.abc import Callable, Mapping, Sequence
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

from .._outcomes import Reschedule, Snooze
from .conversion import Converters, lossless


class Contract:
    """The payload is an object with the arguments by name. A missing annotation allows any JSON value."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._signature = inspect.signature(function)
        parameters = dict(self._signature.parameters)
        self._kwargs_name = next((name for name, each in parameters.items() if each.kind is each.VAR_KEYWORD), "")
        parameters.pop(self._kwargs_name, None)
        for name, parameter in parameters.items():
            if parameter.kind not in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
                raise TypeError(f"A task's arguments are stored by name, so {name!r} cannot be {parameter.kind.description}.")
        hints = get_type_hints(function)
        arguments = {name: hints.get(name, Any) for name in parameters}
        required = [name for name, parameter in parameters.items() if parameter.default is parameter.empty]
        returned = hints.get("return", Any)
        cases = get_args(returned) if get_origin(returned) in (Union, UnionType) else [returned]
        results = [case for case in cases if case not in (Reschedule, Snooze)] or [NoneType]
        dumping, loading = Converters(dumps=True), Converters(dumps=False)
        dump_arguments, self.load_arguments = (
            each.fields(arguments, required, each.of(hints.get(self._kwargs_name, Any)) if self._kwargs_name else None)
            for each in (dumping, loading)
        )
        self.load_result = loading.any_of(results)
        self._dump_arguments = lossless(dump_arguments, self.load_arguments)
        self.dump_result = lossless(dumping.any_of(results), self.load_result)

    def dump_arguments(self, args: Sequence[object], kwargs: Mapping[str, object]) -> Any:
        arguments = self._signature.bind(*args, **kwargs).arguments
        arguments.update(arguments.pop(self._kwargs_name, ()))
        return self._dump_arguments(arguments)
