"""The requests on which the management methods are built."""

import abc
from collections.abc import AsyncIterator, Callable, Mapping
from typing import TypeVar
from urllib.parse import urlencode

from .._errors import RaftQueueError
from .._models import Json

_T = TypeVar("_T")


class Requests(abc.ABC):
    async def _delete(self, path: str, missing_code: str) -> None:
        try:
            await self._request("DELETE", path)
        except RaftQueueError as error:  # A repeated request also finds nothing, if the response to the first one was lost.
            if error.code != missing_code:
                raise

    async def _list(self, collection: str, parse: Callable[[Json], _T], **query: object) -> AsyncIterator[_T]:
        while True:
            page = await self._request("GET", f"/v1/{collection}?{urlencode(query, doseq=True)}")
            for item in page[collection]:
                yield parse(item)
            if "next" not in page:
                return
            query["cursor"] = page["next"]

    @abc.abstractmethod
    async def _request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        *,
        key: str | None = None,
        condition: Mapping[str, str] | None = None,
    ) -> Json: ...

    @abc.abstractmethod
    async def _pause(self, seconds: float) -> None: ...
