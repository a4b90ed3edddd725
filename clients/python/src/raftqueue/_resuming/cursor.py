"""The position of a long loop."""

from collections.abc import Callable
from typing import Generic, TypeVar

_T = TypeVar("_T")


class Cursor(Generic[_T]):
    """A position that the next run of the job starts from. `RunningJob.cursor` creates it."""

    def __init__(self, value: _T, record: Callable[[_T], _T]) -> None:
        self._value = value
        self._record = record

    @property
    def value(self) -> _T:
        """The latest position, as JSON returns it, or the initial value if the cursor has never been advanced."""
        return self._value

    def advance(self, value: _T) -> None:
        """Records a JSON value as the position from which to continue. It does not block, and is stored within about a second.

        Raises:
            JobSuspended: The worker is stopping. The position is stored.
            asyncio.CancelledError: The handler is cancelled.
        """
        self._value = self._record(value)
