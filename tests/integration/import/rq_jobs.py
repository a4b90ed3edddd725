"""Writes RQ jobs to $REDIS_URL. "some" writes jobs of each kind, and "many N" writes N numbered jobs.

"killed" and "state" write further cases of RqTests. The RQ worker also loads this module.
"""

import datetime
import os
import signal
import sys

from redis import Redis
from rq import Queue, Retry, SimpleWorker
from rq.suspension import suspend


def again():
    raise ValueError("no such host")


dead = again


def killed():
    os.kill(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    redis = Redis.from_url(os.environ["REDIS_URL"])
    jobs, broken, many = Queue("rq", connection=redis), Queue("rq-broken", connection=redis), Queue("rq-many", connection=redis)
    if sys.argv[1] == "some":
        for name in "first", "second", "third":
            jobs.enqueue(f"rq_jobs.{name}")
        jobs.enqueue_in(datetime.timedelta(hours=1), "rq_jobs.later")
        broken.enqueue("rq_jobs.again", retry=Retry(max=3, interval=3600))
        broken.enqueue("rq_jobs.dead")
        jobs.enqueue("rq_jobs.second_part", depends_on=jobs.enqueue("rq_jobs.part"))
    elif sys.argv[1] == "killed":
        queue = Queue("rq-killed", connection=redis)
        queue.enqueue("rq_jobs.killed")
        queue.enqueue("rq_jobs.slow", retry=Retry(max=3, interval=21600), meta={"tenant": "acme"})
        if os.fork() == 0:
            SimpleWorker([queue], connection=redis).work(burst=True)
            os._exit(1)
        os.wait()
        suspend(redis)
    elif sys.argv[1] == "state":
        queue = Queue("rq-state", connection=redis)
        queue.enqueue("rq_jobs.first", meta={"tenant": "acme"})
        queue.enqueue("rq_jobs.cancelled", job_id="cancelled").set_status("canceled")
        resumed = queue.enqueue("rq_jobs.resumed", job_id="resumed", meta={"cursor": 7})
        redis.hset(resumed.key, "started_at", "2026-12-23T01:02:03.000000Z")
    else:
        for i in range(int(sys.argv[2])):
            many.enqueue("rq_jobs.many", i)
