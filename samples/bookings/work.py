"""Posts the bookings that send.py enqueues. The first attempt of Ada's second booking fails, to show a retry."""

import raftqueue

worker = raftqueue.Worker("ledger", concurrency=10)


@worker.handler()
async def book(job: raftqueue.RunningJob) -> None:
    account, number = job.payload["account"], job.payload["number"]
    if (account, number, job.attempt) == ("ada", 2, 1):
        raise ConnectionError("The ledger is unavailable.")
    print(f"{account} {number}: booked in attempt {job.attempt}", flush=True)


if __name__ == "__main__":
    worker.run()
