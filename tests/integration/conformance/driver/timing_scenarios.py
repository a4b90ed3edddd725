"""The promises about prefetch that depend on timing. The driver runs these scenarios while no other one is running."""

import threading
import time
from signal import SIGTERM

from prefetch_scenarios import block_with_waiting_jobs
from waiting import Failure, expect, require, until

MAX_WAIT_SECONDS = 0.25
ROUNDS = 3
FAST_JOBS = 50
SIGNAL_RACES = 10


class Stalls:
    """Records the periods in which a thread of the driver was due but did not run. They delay the workers and proxies too."""

    TICK_SECONDS = 0.01

    def __enter__(self):
        self._periods = []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        self._thread.join()

    def _watch(self):
        while not self._stopped.is_set():
            tolerated_until = time.time() + 2 * self.TICK_SECONDS
            self._stopped.wait(self.TICK_SECONDS)
            if (now := time.time()) > tolerated_until:
                self._periods.append((tolerated_until, now))

    def running_time(self, start, end):
        """Returns the seconds between two times, without the stalls."""
        return end - start - sum(max(0, min(end, last) - max(start, first)) for first, last in self._periods)


def stays(worker, proxy, ids):
    """Yields, for each lease of these jobs, when the worker received it and when it started or released the job."""
    released = {
        item["token"]: each.requested_at for each in reversed(proxy.requests) for item in each.request.get("releases", [])
    }
    for exchange in proxy.exchanges:
        for job in exchange.response.get("jobs", []):
            if job["id"] in ids:
                lease = job["lease"]
                left_at = released.get(lease["token"])
                left_at = left_at or worker.await_event("started", id=job["id"], fence=lease["fence"])["at"] / 1000
                yield exchange.answered_at, left_at


def mixed_durations(t):
    """Each round starts with a slow job, so that a worker prefetches fast jobs behind it while the other one has a free slot.

    A worker that keeps its waiting jobs fails every round. A stall that only a worker suffers is unlikely to recur.
    """
    workers = [t.observed_worker(), t.observed_worker()]
    proxies = [proxy for _, proxy in workers]
    longest = []
    for _ in range(ROUNDS):
        t.warm_up(*proxies)
        goal = t.count(t.queue, "succeeded") + FAST_JOBS
        with Stalls() as stalls:
            slow, *fast = t.enqueue_all([t.job(sleepMs=5000), *(t.job(sleepMs=1) for _ in range(FAST_JOBS))])
            until("the fast jobs succeed", lambda goal=goal: t.count(t.queue, "succeeded") >= goal)
        grants = [exchange for proxy in proxies for exchange in proxy.exchanges if slow in exchange.granted]
        require("jobs are prefetched behind the slow job", grants[0].prefetched)
        longest.append(max(stalls.running_time(*stay) for pair in workers for stay in stays(*pair, {slow, *fast})))
        if longest[-1] <= MAX_WAIT_SECONDS:
            expect("the attempts that the jobs used", {job["attempt"] for job in t.cluster.jobs(t.queue)}, {1})
            return
        t.await_state(slow, "succeeded")
    raise Failure(f"in each round, a job waited too long inside a worker: {[f'{seconds:.3f} s' for seconds in longest]}")


def sigterm_releases_waiting_jobs(t):
    """The signal races with the timer that releases waiting jobs, so the scenario is repeated until the signal comes first."""

    def signal_came_first():
        worker, proxy = t.observed_worker()
        t.warm_up(proxy)
        earlier = {job["id"] for job in t.cluster.jobs(t.queue)}
        worker.on_event = lambda event: event["event"] == "started" and event["id"] not in earlier and worker.signal(SIGTERM)
        gated, waiting = block_with_waiting_jobs(t, proxy)
        reasons = [t.await_outcome(job_id, "released")["attempts"][-1].get("reason", "") for job_id in waiting]
        if any("prefetched" in reason for reason in reasons):
            worker.kill()
            for job_id in {job["id"] for job in t.cluster.jobs(t.queue)} - earlier:
                t.cluster.call("DELETE", f"/v1/jobs/{job_id}?force=true")
            return False
        t.open_gate()
        worker.await_exit()
        t.expect_one_attempt(gated)
        for job_id in waiting:
            t.expect_released(job_id)
            expect("the runs of a waiting job", worker.events("started", id=job_id), [])
        expect("whether the released jobs had started", proxy.started_flags(), {False})
        return True

    require("waiting jobs are released because the worker stops", any(signal_came_first() for _ in range(SIGNAL_RACES)))


SCENARIOS = [mixed_durations, sigterm_releases_waiting_jobs]
