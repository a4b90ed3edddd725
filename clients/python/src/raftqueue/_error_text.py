"""Formats an exception as the error of an attempt."""

import contextlib
import itertools
import traceback
from collections.abc import Iterable
from typing import Any

from ._errors import PermanentError
from ._logs import logger, valid_text
from ._outcomes import RetryError

_MAX_ERROR_BYTES = 4096


def describe(error: BaseException, note: str = "") -> str:
    """Never fails, although reading any attribute of an exception can run the application's code."""
    try:
        text = _format(error)
    except BaseException:
        frames = "".join(traceback.format_tb(native_field(error, "__traceback__")))
        text = f"{type(error).__module__}.{type(error).__qualname__}: {message_of(error)}\n{frames}".strip()
    suffix = valid_text(f"\n{note}", _MAX_ERROR_BYTES // 4) if note else ""
    return valid_text(text, _MAX_ERROR_BYTES - _size(suffix)) + suffix


def log_error(level: int, error: BaseException, message: str, *arguments: object) -> None:
    """Logs the text of an exception that `logging` cannot format."""
    with contextlib.suppress(BaseException):
        logger.log(level, message, *arguments, exc_info=error)
        return
    logger.log(level, message + "\n%s", *arguments, describe(error))


def message_of(error: BaseException) -> str:
    try:
        return str(error)
    except BaseException:
        return "<exception str() failed>"


def native_field(error: BaseException, name: str, owner: type = BaseException) -> Any:
    """Reads a field of a built-in class without running a subclass's code. Returns None for an instance of another class."""
    return vars(owner)[name].__get__(error) if issubclass(type(error), owner) else None


def _format(error: BaseException) -> str:
    """Puts the exception before its traceback, because the cluster truncates errors and groups dead jobs by them."""
    if isinstance(error, PermanentError | RetryError) and error.__cause__ is None and str(error):
        return valid_text(str(error), _MAX_ERROR_BYTES)
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    frames = error.__traceback__
    # The first frames are the worker's.
    while frames and str(frames.tb_frame.f_globals.get("__package__")).partition(".")[0] == __package__:
        frames = frames.tb_next
    exception = traceback.TracebackException(type(error), error, frames)
    whole, own = "".join(exception.format()), "".join(exception.format(chain=False))
    if whole.strip() == summary:
        return valid_text(summary, _MAX_ERROR_BYTES)
    # The handler's frames are in the last traceback of a chain, so the causes get only the room that it leaves.
    causes, own = (whole.removesuffix(own), own) if whole.endswith(own) else ("", whole)
    room = _MAX_ERROR_BYTES - _size(summary) - 1
    own = _omit_middle(own, room - min(_size(causes), room // 4))
    return valid_text(f"{summary}\n{_omit_middle(causes, room - _size(own))}{own}".strip(), _MAX_ERROR_BYTES)


def _omit_middle(text: str, max_bytes: int) -> str:
    """Keeps as many of the first and the last lines as fit."""
    if _size(text) <= max_bytes:
        return text
    lines, gap = text.splitlines(keepends=True), "  ...\n"

    def fitting(candidates: Iterable[str]) -> int:
        return sum(total <= (max_bytes - len(gap)) // 2 for total in itertools.accumulate(map(_size, candidates)))

    return "".join([*lines[: fitting(lines)], gap, *lines[len(lines) - fitting(reversed(lines)) :]])


def _size(text: str) -> int:
    return len(text.encode(errors="backslashreplace"))
