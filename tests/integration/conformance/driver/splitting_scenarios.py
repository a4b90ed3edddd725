"""One outcome cannot stop a worker: a request that keeps failing affects only the job that causes the failure."""

import json

from proxy import DROP
from waiting import expect, until

POISON = "poison"
FAILURES = [(500, {"code": "internal"}), (403, "Blocked by a firewall."), (413, "Too large for a proxy."), DROP]


def failing(action, marker=POISON):
    """Returns a rule that applies the action to every request that contains the marker."""
    return lambda exchange: action if marker in json.dumps(exchange.request) else None


def run_beside_others(t, job):
    """Runs a job among others, which must succeed, and returns it when its attempt has ended."""
    ids = t.enqueue_all([*(t.job() for _ in range(5)), job, *(t.job() for _ in range(15))])
    job_id = ids.pop(5)
    for other in ids:
        t.expect_one_attempt(other)
    return t.await_job(job_id, "the attempt ends", lambda job: job["attempt"] and job["state"] != "leased")


def null_follow_up_queue(t):
    t.worker(concurrency=4)
    job = run_beside_others(t, t.job(then=[None]))
    expect("whether the job has an error", "error" in job, True)


def undeliverable_outcome(t):
    follow_ups = t.new_queue(POISON, shard=0)
    _, proxy = t.observed_worker(concurrency=4)
    for action, state in zip(FAILURES, ["scheduled", "scheduled", "dead", "scheduled"], strict=True):
        proxy.before = failing(action)
        expect(f"the state after {action}", run_beside_others(t, t.job(then=[follow_ups]))["state"], state)
    bodies = {}
    for each in proxy.requests:
        if each.key:
            body = each.request | {"waitMs": 0}
            expect("the body of a repeated lease request", body, bodies.setdefault(each.key, body))


def undeliverable_diagnostics(t):
    _, proxy = t.observed_worker(concurrency=4)
    for action in FAILURES:
        proxy.before = failing(action)
        expect(f"the state after {action}", run_beside_others(t, t.job(log=POISON))["state"], "succeeded")
    proxy.before = failing(FAILURES[1], "failed on purpose")
    expect("the state after a blocked error", run_beside_others(t, t.job(outcome="dead"))["state"], "dead")


def undeliverable_extension(t):
    _, proxy = t.observed_worker(concurrency=3 * len(FAILURES), lease_ms=9000)
    rules = [failing(action, f"{POISON}{i}") for i, action in enumerate(FAILURES)]
    proxy.before = lambda exchange: next(filter(None, (rule(exchange) for rule in rules)), None)
    reports = [{field: f"{POISON}{i}"} for i in range(len(FAILURES)) for field in ("progress", "log", "unused")]
    for job_id in t.enqueue_all([t.job(sleepMs=12_000, **report) for report in reports]):
        expect("the history", t.outcomes(t.expect_one_attempt(job_id)), ["succeeded"])
        extended = [item["token"] for each in proxy.exchanges for item in each.request.get("extends", [])]
        expect("whether the lease was extended", any(token.startswith(job_id) for token in extended), True)


def outage_fails_no_job(t):
    """The same failures hit every request, after the first one has been applied and was granted a job."""
    _, proxy = t.observed_worker()
    for action in FAILURES[0], (502, "No upstream."), DROP:
        failed = []

        def outage(exchange, action=action, failed=failed):
            if (failed or exchange.acks) and len(failed) < 20:
                failed.append(exchange)
                return action
            return None

        proxy.after = outage
        ids = t.enqueue_all([t.job(sleepMs=100) for _ in range(3)])
        until("the outage ends", lambda failed=failed: len(failed) == 20)
        for job_id in ids:
            t.expect_one_attempt(job_id)


SCENARIOS = [null_follow_up_queue, undeliverable_outcome, undeliverable_diagnostics, undeliverable_extension, outage_fails_no_job]
