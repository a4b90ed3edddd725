"""What batch handlers promise for jobs in groups. The maximum wait is an hour, so any wait for a full batch fails a scenario."""

from batch_scenarios import batch
from trial import SHORT_LEASE_MS
from waiting import expect, require, until

AT_ONCE = {"retry": {"backoff": "fixed", "baseMs": 1}, "maxAttempts": 2}


def ordered(max_size):
    return {"batch": batch(max_size)["batch"] | {"ordered": True}}


def enqueue_group(t, *scripts, group="g", queue=None):
    return t.enqueue_all([t.job(**script) | AT_ONCE | {"group": group} for script in scripts], queue)


def calls_of(worker, ids):
    """Returns the calls as text, with each job's position in `ids`, once the last job has started."""
    worker.await_event("started", id=ids[-1])
    return ["".join(str(ids.index(job)) for job in call["ids"]) for call in worker.events("batch") if call["ids"][0] in ids]


def batch_does_not_wait_for_jobs_that_it_blocks(t):
    t.cluster.call("PUT", f"/v1/limits/{t.queue}", {"concurrency": 2, "scope": "shard"})
    for options in ({"group": "g"}, {"limits": [t.queue]}, {}):
        if not options:
            t.cluster.call("PATCH", f"/v1/queues/{t.queue}", {"concurrency": 2})
        ids = t.enqueue_all([t.job() | options for _ in range(5)])
        worker = t.worker(concurrency=10, options=batch(10))
        t.await_state(ids[2], "succeeded")
        worker.stop()


def batch_of_many_groups_fills(t):
    worker = t.worker(concurrency=10, options=batch(3))
    for group in "ab":
        t.await_state(enqueue_group(t, {}, group=group)[0], "leased")
    enqueue_group(t, {}, group="c")
    expect("the size of the call", len(worker.await_event("batch")["ids"]), 3)


def ordered_batches_hold_one_group_each(t):
    groups = [enqueue_group(t, *[{}] * 7, group=name) for name in "ab"]
    worker = t.worker(concurrency=20, options=ordered(3))
    for ids in groups:
        t.await_state(ids[-1], "succeeded")
        calls = calls_of(worker, ids)
        expect(
            "the first call, all jobs and the largest call",
            (calls[0], "".join(calls), max(map(len, calls))),
            ("012", "0123456", 3),
        )
        expect("the attempts", {t.cluster.job(job)["attempt"] for job in ids}, {1})


def ordered_batches_of_many_groups_are_full(t):
    groups = [enqueue_group(t, *[{}] * 10, group=f"customer-{number}") for number in range(150)]
    worker = t.worker(concurrency=100, options=ordered(100))
    for ids in groups:
        t.await_state(ids[-1], "succeeded")
    worker.stop()
    calls = len(worker.events("batch"))
    require(f"1,500 jobs of 150 groups take at most 200 calls, not {calls}", calls <= 200)


def ordered_batch_stops_at_a_failure(t):
    for scripts, calls, attempts in [
        ([{}, {"outcome": "throw"}, {}], ["012", "1", "2"], [1, 2, 1]),
        ([{}, {"outcome": "throwAll"}, {}], ["012", "0", "1", "2"], [2, 2, 2]),
        ([{"outcome": "deadAll"}, {}, {"outcome": "throw"}, {}], ["0123", "0", "1", "2", "2", "3"], [1, 1, 2, 1]),
    ]:
        ids = enqueue_group(t, *scripts)
        worker = t.worker(concurrency=10, options=ordered(10))
        t.await_state(ids[-1], "succeeded")
        expect("the calls", calls_of(worker, ids), calls)
        expect("the attempts", [t.cluster.job(job)["attempt"] for job in ids], attempts)
        worker.stop()


def ordered_batch_is_repeated_after_a_crash(t):
    ids = enqueue_group(t, {}, {}, {"gated": True})
    crashing = t.worker(concurrency=10, lease_ms=SHORT_LEASE_MS, options=ordered(10))
    expect("the first call", calls_of(crashing, ids), ["012"])
    crashing.kill()
    t.open_gate()
    expect("the later calls", calls_of(t.worker(concurrency=10, options=ordered(10)), ids), ["0", "1", "2"])


def ordered_batch_repeats_the_successors_of_a_lost_lease(t):
    ids = enqueue_group(t, {}, {"gated": True})
    worker, proxy = t.observed_worker(concurrency=10, lease_ms=SHORT_LEASE_MS, options=ordered(10))
    calls_of(worker, ids)
    [first, _] = until("the grant", lambda: next((each.response["jobs"] for each in proxy.exchanges if each.granted), None))
    t.cluster.call("POST", "/v1/leases/nack", {"nacks": [{"token": first["lease"]["token"]}]})
    version = t.cluster.job(ids[1])["version"]
    until("the worker has noticed the loss", lambda: t.cluster.job(ids[1])["version"] > version + 2)
    t.open_gate()
    for job in ids:
        t.await_state(job, "succeeded")
    worker.stop()
    expect("the calls", calls_of(worker, ids), ["01", "0", "1"])


def ordered_batch_rejects_steps(t):
    [job] = enqueue_group(t, {"steps": 1, "stepBytes": 1})
    t.worker(concurrency=10, options=ordered(10))
    require("the error names the rule", "Steps, cursors and waits are not available" in t.await_state(job, "dead")["error"])


SCENARIOS = [
    batch_does_not_wait_for_jobs_that_it_blocks,
    batch_of_many_groups_fills,
    ordered_batches_hold_one_group_each,
    ordered_batches_of_many_groups_are_full,
    ordered_batch_stops_at_a_failure,
    ordered_batch_is_repeated_after_a_crash,
    ordered_batch_repeats_the_successors_of_a_lost_lease,
    ordered_batch_rejects_steps,
]
