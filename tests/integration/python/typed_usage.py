"""Checked by mypy, and never run. Strict mode reports an unused `type: ignore`, so each marked line must be a type error."""

from datetime import timedelta

import raftqueue


async def use(client: raftqueue.Client, async_client: raftqueue.AsyncClient) -> str:
    client.enqueue("mail", priority="high")  # type: ignore[arg-type]
    client.enqueue("mail", dealy=1)  # type: ignore[call-arg]
    await async_client.enqueue("mail", run_at="tomorrow")  # type: ignore[arg-type]
    return client.enqueue("mail", {"to": "ada"}, delay=timedelta(minutes=1), unique="ada").id
