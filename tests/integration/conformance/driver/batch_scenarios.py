"""What the author of a batch handler is promised."""

import time

from handler_scenarios import outcomes
from trial import LONG_MS, SHORT_LEASE_MS
from waiting import expect, require, until


def batch(max_size, max_wait_ms=LONG_MS):
    return {"batch": {"maxSize": max_size, "maxWaitMs": max_wait_ms}}


def calls(worker):
    return [sorted(event["ids"]) for event in worker.events("batch")]


def await_open_batch(proxy, ids):
    """Waits until the worker has shown that it received the jobs, by asking for more."""
    until("the jobs are granted", lambda: set(ids) <= {job_id for exchange in proxy.exchanges for job_id in exchange.granted})
    until("the worker asks for more jobs", proxy.long_poll)


def batch_full_and_shutdown(t):
    follow_ups = t.new_queue("then", shard=0)
    worker, proxy = t.observed_worker(concurrency=10, options=batch(5))
    ids = t.run_all([t.job(then=[follow_ups], log=f"line {number}") for number in range(10)])
    worker.await_events(10, "started")
    expect("the sizes of the calls", [len(call) for call in calls(worker)], [5, 5])
    for number, job_id in enumerate(ids):
        fence = worker.await_event("started", id=job_id)["fence"]
        expect("the result", t.expect_one_attempt(job_id)["result"], {"fence": fence})
        log = t.cluster.call("GET", f"/v1/jobs/{job_id}/logs")["logs"]
        expect("the log", [line["message"] for line in log], [f"line {number}"])
    names = {job["id"]: job["payload"]["name"] for job in t.cluster.jobs(t.queue)}
    expect("the follow-up jobs", {job["parent"]: job["payload"]["name"] for job in t.cluster.jobs(follow_ups)}, names)

    partial = t.enqueue_all([t.job() for _ in range(3)])
    await_open_batch(proxy, partial)
    expect("the number of calls before the shutdown", len(calls(worker)), 2)
    worker.stop()
    expect("the jobs of all calls", sorted(job_id for call in calls(worker) for job_id in call), sorted(ids + partial))
    for job_id in partial:
        t.expect_one_attempt(job_id)


def batch_max_wait(t):
    """The wait is longer than the default. A slow machine only prolongs it."""
    max_wait_ms, timer_tolerance_ms = 1500, 50
    worker, proxy = t.observed_worker(concurrency=10, options=batch(10, max_wait_ms))
    until("the worker is idle", proxy.long_poll)
    enqueued_at_ms = time.time() * 1000
    ids = t.run_all([t.job() for _ in range(3)])
    waited_ms = worker.await_events(3, "started")[0]["at"] - enqueued_at_ms
    expect("the calls", calls(worker), [ids])
    require(f"the batch waits for more jobs ({waited_ms:.0f} ms)", waited_ms >= max_wait_ms - timer_tolerance_ms)


def batch_outcomes(t):
    worker = outcomes(t, options=batch(5))
    follow_ups = t.new_queue("none", shard=0)
    jobs = [t.job(then=[follow_ups]) for _ in range(4)]
    for job_id in t.enqueue_all([*jobs[:2], t.job(outcome="throwAll"), *jobs[2:]]):
        job = t.await_outcome(job_id, "failed")
        expect(
            "a job of a call that throws", (job["state"], job["attempt"], "on purpose" in job["error"]), ("scheduled", 1, True)
        )
    expect("the follow-up jobs of a call that throws", t.names(follow_ups), [])
    worker.stop()
    expect("the sizes of the calls", [len(call) for call in calls(worker)], [5, 5])


def batch_job_cancelled(t):
    worker, proxy = t.observed_worker(concurrency=5, lease_ms=SHORT_LEASE_MS, options=batch(3))
    cancelled, kept = t.enqueue_all([t.job(), t.job()])
    await_open_batch(proxy, [cancelled, kept])
    t.cluster.call("DELETE", f"/v1/jobs/{cancelled}")
    t.await_state(cancelled, "cancelled")

    def ends_a_lease(exchange):
        items = exchange.request.get("finish", exchange.request)
        return items.get("nacks") or items.get("releases")

    def has_freed_the_slot():
        """A stalled worker loses the lease and reports nothing. Only its next poll shows that the job has left the batch."""
        return [each for each in proxy.requests if each.is_lease][-1].request["maxJobs"] >= 4

    until("the worker gives up the cancelled job", lambda: any(map(ends_a_lease, proxy.exchanges)) or has_freed_the_slot())
    later = t.enqueue_all([t.job(), t.job()])
    expect("the jobs of the call", sorted(worker.await_event("batch")["ids"]), [kept, *later])
    t.await_state(kept, "succeeded")


def batch_permanent_error(t):
    """Each job has one attempt, so the healthy ones cannot rely on a retry."""
    follow_ups = t.new_queue("then", shard=0)
    jobs = [t.job(then=[follow_ups], options={"maxAttempts": 1}) for _ in range(19)]
    ids = t.enqueue_all([*jobs[:10], t.job(outcome="deadAll"), *jobs[10:]])
    t.worker(concurrency=20, options=batch(20))
    t.await_state(ids.pop(10), "dead")
    for job_id in ids:
        t.expect_one_attempt(job_id)
    expect("the parents of the follow-up jobs", sorted(job["parent"] for job in t.cluster.jobs(follow_ups)), sorted(ids))


def batches_share_slots(t):
    """Neither batch can become full, and each would wait for an hour."""
    ids = t.enqueue_all([t.job(job_type=job_type) for job_type in ["task", "newer", "task", "newer", "task"]])
    t.worker(types=["task", "newer"], concurrency=5, options=batch(5))
    for job_id in ids[::2]:
        t.expect_one_attempt(job_id)


SCENARIOS = [
    batch_job_cancelled,
    batch_max_wait,
    batch_full_and_shutdown,
    batch_outcomes,
    batch_permanent_error,
    batches_share_slots,
]
