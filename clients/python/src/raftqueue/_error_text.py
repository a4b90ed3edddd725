"""Formats an exception as the error of an attempt."""

import contextlib
import itertools
import traceback
from collections.abc import Iterable

from ._errors import PermanentError, native_field
from ._logs import logger, valid_text
from ._outcomes import RetryError

_MAX_ERROR_BYTES = 4096


def describe(error: BaseException, note: str = "", *, max_bytes: int = _MAX_ERROR_BYTES, with_stack: bool = False) -> str:
    """Never fails, although reading any attribute of an exception can run the application's code."""
    suffix = valid_text(f"\n{note}", max_bytes // 2) if note else ""
    max_bytes -= _size(suffix)
    try:
        text = _format(error, max_bytes, with_stack)
    except BaseException:
        frames = "".join(traceback.format_tb(native_field(error, "__traceback__")))
        text = f"{type(error).__module__}.{type(error).__qualname__}: {message_of(error)}\n{frames}".strip()
    return valid_text(text, max_bytes) + suffix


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


def _format(error: BaseException, max_bytes: int, with_stack: bool) -> str:
    """Puts the exception before its traceback, because the cluster truncates errors and groups dead jobs by them."""
    if not with_stack and isinstance(error, PermanentError | RetryError) and error.__cause__ is None and str(error):
        return valid_text(str(error), max_bytes)
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    frames = error.__traceback__
    # The first frames are the worker's.
    while frames and str(frames.tb_frame.f_globals.get("__package__")).partition(".")[0] == __package__:
        frames = frames.tb_next
    exception = traceback.TracebackException(type(error), error, frames)
    whole, own = "".join(exception.format()), "".join(exception.format(chain=False))
    if whole.strip() == summary:
        return valid_text(summary, max_bytes)
    # The handler's frames are in the last traceback of a chain, so the causes get only the room that it leaves.
    causes, own = (whole.removesuffix(own), own) if whole.endswith(own) else ("", whole)
    room = max_bytes - _size(summary) - 1
    own = _omit_middle(own, room - min(_size(causes), room // 4))
    return valid_text(f"{summary}\n{_omit_middle(causes, room - _size(own))}{own}".strip(), max_bytes)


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
