"""Formats an exception as the error of an attempt."""

import itertools
import traceback
from collections.abc import Iterable

from ._errors import PermanentError
from ._logs import valid_text
from ._outcomes import RetryError

_MAX_ERROR_BYTES = 4096


def describe(error: BaseException) -> str:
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
