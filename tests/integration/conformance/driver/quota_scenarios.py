"""What producers and workers are promised when a quota is full."""

import itertools
import signal

from trial import SHORT_LEASE_MS, milliseconds
from waiting import expect, require, until

WARNING = "cannot finish until there is room for its follow-up jobs"


def full_queue(t):
    """Returns a queue in the shard of the trial's queue that a quota keeps from being created."""
    queue = t.new_queue("full", shard=0)
    t.cluster.call("DELETE", f"/v1/queues/{queue}")
    t.cluster.call("PUT", f"/v1/quotas/{queue}", {"maxQueues": 0})
    return queue


def refusals(proxy):
    """Returns the responses that have postponed an outcome."""
    results = [(exchange, (exchange.response or {}).get("results", [])) for exchange in proxy.exchanges]
    return [exchange for exchange, items in results if any(item.get("code") == "quota_exceeded" for item in items)]


def warnings(worker):
    return worker.log_path.read_text().count(WARNING)


def log_lines(t, job_id):
    return [line["message"] for line in t.cluster.call("GET", f"/v1/jobs/{job_id}/logs")["logs"]]


def follow_up_waits_for_quota(t):
    """The worker has one slot, so the first ack travels with a lease request."""
    full, other = full_queue(t), t.new_queue("other", shard=0)
    waiting = t.enqueue(then=[full], log="written once")
    worker, proxy = t.observed_worker(queues=[t.queue, other], lease_ms=SHORT_LEASE_MS)
    until("the ack is postponed", lambda: refusals(proxy))
    t.expect_one_attempt(t.enqueue(queue=other))
    behind = t.enqueue(then=[full])

    held_until = refusals(proxy)[0].answered_at * 1000 + 4 * SHORT_LEASE_MS
    claim = "the lease is extended for several lease periods"
    t.await_job(waiting, claim, lambda job: "lease" in job and milliseconds(job["lease"]["expiresAt"]) > held_until)
    until("the ack is repeated", lambda: len(refusals(proxy)) > 2)
    expect("the state of the job behind the waiting one", t.cluster.job(behind)["state"], "ready")
    expect("the warnings", warnings(worker), 1)
    pauses = [after.requested_at - before.answered_at for before, after in itertools.pairwise(refusals(proxy))]
    require(f"the ack is repeated after the delay that the node asks for: {pauses}", min(pauses) > 0.9)

    t.cluster.call("PUT", f"/v1/quotas/{full}", {"maxQueues": 1})
    t.expect_one_attempt(waiting)
    t.expect_one_attempt(behind)
    worker.stop()
    expect("the runs of the waiting job", len(worker.events("started", id=waiting)), 1)
    expect("the follow-up jobs", t.names(full), t.names(t.queue))
    expect("the log", log_lines(t, waiting), ["written once"])


def waiting_for_quota_ends(t):
    """The worker has free slots, so the acks have their own requests."""
    full = full_queue(t)
    worker, proxy = t.observed_worker(concurrency=4, lease_ms=SHORT_LEASE_MS, grace_ms=1000)
    cancelled, released = t.enqueue_all([t.job(then=[full], sleepMs=100, log="written once") for _ in range(2)])
    until("both acks are postponed", lambda: len({ack["token"] for each in refusals(proxy) for ack in each.acks}) == 2)
    t.expect_one_attempt(t.enqueue())
    t.cluster.call("DELETE", f"/v1/jobs/{cancelled}")
    t.await_state(cancelled, "cancelled")

    worker.signal(signal.SIGTERM)
    worker.await_exit()
    t.expect_released(released)
    expect("whether the released job had started", proxy.started_flags(), {True})
    expect("the logs", [log_lines(t, cancelled), log_lines(t, released)], [["written once"]] * 2)
    expect("the warnings", warnings(worker), 1)
    expect("the follow-up jobs", t.names(full), [])


def enqueue_beyond_quota(t):
    t.cluster.call("PUT", f"/v1/quotas/{t.queue}", {"maxBytes": 100_000})
    proxy = t.proxy().open()
    producer = t.producer(servers=[proxy.url])

    def fails_alone():
        results = producer.enqueue(
            [t.call(f"job{len(proxy.exchanges)}.{i}", {"pad": "x" * 100_000 * (i == 5)}) for i in range(10)]
        )
        expect("the outcomes", [result["outcome"] for result in results], ["enqueued"] * 5 + ["failed"] + ["enqueued"] * 4)
        expect("the error code", results[5]["code"], "quota_exceeded")
        was_shared = any(exchange.status == 429 and len(exchange.request.get("jobs", [])) > 1 for exchange in proxy.exchanges)
        return was_shared == t.batches_enqueues

    # Which calls share a request depends on timing.
    until("the job that does not fit is batched", fails_alone)


SCENARIOS = [follow_up_waits_for_quota, waiting_for_quota_ends, enqueue_beyond_quota]
