"""Enqueues a statement of four bookings for each of two accounts, and sends every booking twice, as a webhook might.

The queue holds only five jobs, so this program waits until work.py runs. docs/use-cases.md has the commands.
"""

from datetime import timedelta
from itertools import product
from uuid import uuid4

import raftqueue

client = raftqueue.Client()
client.put_queue("ledger", max_jobs=5, on_full="wait", defaults={"max_attempts": 5, "retry": raftqueue.Backoff(base=0.5)})
statement = uuid4()


def send(account: str, number: int) -> raftqueue.EnqueuedJob:
    unique = raftqueue.Unique(f"{statement}/{account}/{number}", window=timedelta(days=1))
    return client.enqueue("ledger", {"account": account, "number": number}, unique=unique, group=account, wait_if_full=60)


for number, account in product(range(1, 5), ["ada", "grace"]):
    try:
        jobs = [send(account, number), send(account, number)]
    except raftqueue.QueueFullError:
        raise SystemExit("The queue was full for a minute. Is work.py running?") from None
    print(f"{account} {number}:", ", ".join("duplicate" if job.duplicate else "enqueued" for job in jobs), flush=True)
