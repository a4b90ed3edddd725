"""Jobs whose states approach the limit. They load the cluster, so the driver runs them while no other scenario is running."""

import time

from trial import milliseconds
from waiting import expect

LEASE_MS = 6000
STATE_BYTES = 900_000
TIMEOUT_SECONDS = 900


def run_steps(t, steps, *rounds):
    """Runs each number of jobs at once, beside a job that only extends its lease. The spare slot would take an expired job."""
    worker = t.worker(concurrency=max(rounds) + 2, lease_ms=LEASE_MS)
    idle = t.enqueue(gated=True)
    worker.await_event("started", id=idle)
    summaries = []
    for count in rounds:
        ids = t.enqueue_all([t.job(steps=steps, stepBytes=STATE_BYTES // steps) for _ in range(count)])
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while t.count(t.queue, "ready") + t.count(t.queue, "leased") > 1 and time.monotonic() < deadline:
            time.sleep(0.5)
        jobs = [t.cluster.job(job_id) for job_id in ids]
        expect("the histories", [t.outcomes(job) for job in jobs], [["succeeded"]] * count)
        longest_ms = max(milliseconds(job["finishedAt"]) - milliseconds(job["startedAt"]) for job in jobs)
        summaries.append(f"{count} x {steps} steps in {longest_ms / 1000:.1f} s")
    t.open_gate()
    expect("the history of the idle job", t.outcomes(t.expect_one_attempt(idle)), ["succeeded"])
    return ", ".join(summaries)


def large_states(t):
    return run_steps(t, 30, 12)


def step_cost(t):
    """A measurement, which runs only if it is named."""
    return run_steps(t, 900, 1, 4)
