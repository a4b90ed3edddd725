"""The JSON form of Pydantic models."""

import contextlib
import inspect
from collections.abc import Callable
from typing import Any, Literal, get_args, get_origin

from .._options import encode
from .round_trip import find_difference, is_model


def model_loader(cls: Any) -> Callable[[Any], Any]:
    # Pydantic 2.11 added `by_name`. A strict model accepts a date as text only in JSON mode.
    options = {"by_alias": True, "by_name": True} if "by_name" in inspect.signature(cls.model_validate_json).parameters else {}
    return lambda value: cls.model_validate_json(encode(value), **options)


def dump_model(model: Any, load: Callable[[Any], Any]) -> Any:
    """Uses the aliases if the model can read them back, which it cannot if they apply only to serialization."""
    options = {"mode": "json", "round_trip": True, "exclude": _unset_fields(model) or None}
    aliased = model.model_dump(by_alias=True, **options)
    with contextlib.suppress(ValueError):  # The caller also checks the other form, and reports what is wrong with it.
        if find_difference(model, load(aliased)) is None:
            return aliased
    return model.model_dump(by_alias=False, **options)


def _unset_fields(value: Any) -> dict[Any, Any]:
    """Returns the argument `exclude`. `exclude_unset` would also omit generated ids, and the tags of a union's members."""
    if getattr(value, "__pydantic_root_model__", False):
        return _unset_fields(value.root)
    members: dict[Any, Any]
    if is_model(value):
        members = {name: getattr(value, name, None) for name in type(value).model_fields}
    elif isinstance(value, dict | list | tuple):
        members = value if isinstance(value, dict) else dict(enumerate(value))
    else:
        return {}
    return {key: excluded for key, member in members.items() if (excluded := _is_unset(value, key) or _unset_fields(member))}


def _is_unset(value: Any, name: Any) -> bool:
    if not is_model(value) or name in value.model_fields_set:
        return False
    field = type(value).model_fields[name]
    is_tag = get_origin(field.annotation) is Literal and len(get_args(field.annotation)) == 1
    default = field.default_factory() if field.default_factory in (list, dict, set) else field.default
    return not is_tag and find_difference(getattr(value, name, None), default) is None
