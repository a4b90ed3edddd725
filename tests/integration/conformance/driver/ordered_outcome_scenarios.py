"""The outcomes of an ordered batch take effect in the order of its jobs, so its follow-up jobs keep that order."""

import signal
import time

from ordered_scenarios import calls_of, enqueue_group, ordered
from proxy import DROP, Once
from quota_scenarios import full_queue, refusals
from trial import SHORT_LEASE_MS, milliseconds
from waiting import expect, until

JOBS = 20


def forward(t, ids, follow_ups):
    """Waits until each job has succeeded in one attempt, and checks the order in which the follow-up jobs are delivered."""
    names = [t.expect_one_attempt(job)["payload"]["name"] for job in ids]
    leased = t.cluster.call("POST", "/v1/leases", {"queues": [follow_ups], "maxJobs": 100, "leaseMs": 3_600_000})["jobs"]
    expect("the order of the follow-up jobs", [job["payload"]["name"] for job in leased], names)


def ordered_outcomes_survive_failing_requests(t):
    def not_applied(exchange):
        results = [{"token": ack["token"], "status": "not_applied", "code": "overloaded"} for ack in exchange.acks]
        return 200, {"results": results} | ({"jobs": []} if exchange.is_lease else {})

    def first(action):
        return Once(lambda exchange: exchange.acks, action)

    follow_ups = t.new_queue("next", shard=0)
    _, proxy = t.observed_worker(concurrency=JOBS, options=ordered(JOBS))
    for rule, action in [
        ("before", first(None)),
        ("before", first(DROP)),
        ("after", first(DROP)),
        ("before", first(not_applied)),
        ("before", lambda exchange: (413, "Too large for a proxy.") if len(exchange.acks) > 3 else None),
    ]:
        setattr(proxy, rule, action)
        forward(t, enqueue_group(t, *[{"then": [follow_ups]}] * JOBS), follow_ups)


def ordered_outcomes_are_split_in_order(t):
    """The results exceed the size of one request, and the last one is small enough to fit beside any other."""
    follow_ups = t.new_queue("next", shard=0)
    ids = enqueue_group(t, *[{"then": [follow_ups], "resultBytes": 900_000}] * 11, {"then": [follow_ups]})
    t.worker(concurrency=JOBS, options=ordered(JOBS))
    forward(t, ids, follow_ups)


def ordered_outcomes_keep_their_order_in_a_shutdown(t):
    follow_ups = t.new_queue("next", shard=0)
    ids = enqueue_group(t, *[{"then": [follow_ups]}] * (JOBS - 1), {"then": [follow_ups], "gated": True})
    worker, proxy = t.observed_worker(concurrency=JOBS, options=ordered(JOBS))
    proxy.before = Once(lambda exchange: exchange.acks, DROP)
    worker.await_event("started", id=ids[-1])
    worker.signal(signal.SIGTERM)
    t.open_gate()
    worker.await_exit()
    forward(t, ids, follow_ups)


def ordered_outcomes_keep_their_leases_while_they_wait(t):
    follow_ups = t.new_queue("next", shard=0)
    ids = enqueue_group(t, *[{"then": [follow_ups]}] * 3, {"then": [follow_ups], "gated": True})
    worker, proxy = t.observed_worker(concurrency=4, lease_ms=SHORT_LEASE_MS, options=ordered(4))
    worker.await_event("started", id=ids[-1])
    proxy.before = lambda exchange: (503, {"code": "overloaded"}) if exchange.acks else None
    t.open_gate()
    held_until = time.time() * 1000 + 2 * SHORT_LEASE_MS
    claim = "the last job's lease is extended"
    t.await_job(ids[-1], claim, lambda job: "lease" in job and milliseconds(job["lease"]["expiresAt"]) > held_until)
    proxy.before = lambda exchange: None
    forward(t, ids, follow_ups)


def postpone_second_of_four(t, **options):
    """Returns when the ack of the second job of an ordered batch has waited for a quota through several requests."""
    full, follow_ups, other = full_queue(t), t.new_queue("next", shard=0), t.new_queue("other", shard=0)
    ids = enqueue_group(t, {"then": [follow_ups]}, {"then": [follow_ups, full]}, *[{"then": [follow_ups]}] * 2)
    worker, proxy = t.observed_worker(
        queues=[t.queue, other], concurrency=4, lease_ms=SHORT_LEASE_MS, options=ordered(4), **options
    )
    until("the ack is repeated", lambda: len(refusals(proxy)) > 3)
    expect("the states", [t.cluster.job(job)["state"] for job in ids], ["succeeded", "leased", "leased", "leased"])
    t.expect_one_attempt(enqueue_group(t, {}, queue=other)[0])
    return worker, ids, full, follow_ups


def postponed_outcome_holds_back_the_later_ones(t):
    worker, ids, full, follow_ups = postpone_second_of_four(t)
    t.cluster.call("PUT", f"/v1/quotas/{full}", {"maxQueues": 1})
    forward(t, ids, follow_ups)
    expect("the calls", calls_of(worker, ids), ["0123"])


def stopping_releases_the_jobs_after_a_postponed_outcome(t):
    worker, ids, full, follow_ups = postpone_second_of_four(t, grace_ms=1000)
    worker.signal(signal.SIGTERM)
    worker.await_exit()
    expect("the histories", [t.outcomes(t.cluster.job(job)) for job in ids], [["succeeded"]] + [["released"]] * 3)
    t.cluster.call("PUT", f"/v1/quotas/{full}", {"maxQueues": 1})
    t.worker(concurrency=4, options=ordered(4))
    forward(t, ids, follow_ups)


SCENARIOS = [
    ordered_outcomes_survive_failing_requests,
    ordered_outcomes_are_split_in_order,
    ordered_outcomes_keep_their_order_in_a_shutdown,
    ordered_outcomes_keep_their_leases_while_they_wait,
    postponed_outcome_holds_back_the_later_ones,
    stopping_releases_the_jobs_after_a_postponed_outcome,
]
