"""What a worker is promised when the network, the process or its token fails."""

import signal
import time

from proxy import DROP, HOLD, Once
from trial import SHORT_LEASE_MS, milliseconds
from waiting import Failure, expect, require, until


def not_applied(exchange):
    results = {"results": [{"token": ack["token"], "status": "not_applied"} for ack in exchange.acks]}
    return 200, results | ({"jobs": []} if exchange.is_lease else {})


def ack_faults(matches):
    return [
        ("the response to an ack is lost", "after", Once(matches, DROP)),
        ("an ack is lost", "before", Once(matches, DROP)),
        ("an ack is not applied", "before", Once(matches, not_applied)),
    ]


def expect_no_effect(t, faults, concurrency, **payload):
    """Runs jobs until each fault has occurred, and checks that every job has run once and has one follow-up job."""
    follow_ups = t.new_queue("then", shard=0)
    worker, proxy = t.observed_worker(concurrency=concurrency)
    jobs = []
    for fault, stage, rule in faults:

        def has_occurred(rule=rule):
            # A job may be leased together with the ack of another one, and must not be lost with it.
            jobs.extend(t.run_all([t.job(then=[follow_ups], **payload) for _ in range(3)]))
            return rule.exchange

        setattr(proxy, stage, rule)
        try:
            until("the fault occurs", has_occurred)
        except Failure as failure:
            raise Failure(f"{fault}: {failure}") from None
    worker.stop()
    expect("the attempts that the jobs used", [job["attempt"] for job in t.cluster.jobs(t.queue)], [1] * len(jobs))
    expect("the runs", sorted(event["id"] for event in worker.events("started")), jobs)
    expect("the follow-up jobs", t.names(follow_ups), t.names(t.queue))


def lease_and_ack_lost(t):
    """A worker with one slot sends its acks with its lease requests."""
    faults = [
        ("the response to a lease request is lost", "after", Once(lambda exchange: exchange.granted, DROP)),
        ("a response with prefetched jobs is lost", "after", Once(lambda exchange: exchange.prefetched, DROP)),
        *ack_faults(lambda exchange: exchange.acks and exchange.is_lease),
    ]
    expect_no_effect(t, faults, concurrency=1)


def separate_ack_lost(t):
    """The worker has a free slot, so it is waiting in a long poll when its handlers end."""
    expect_no_effect(t, ack_faults(lambda exchange: exchange.acks and not exchange.is_lease), concurrency=4, sleepMs=100)


def sigterm_finishes_short_job(t):
    """The worker also has a long poll in flight, whose grant the proxy withholds."""
    short = t.enqueue(gated=True)
    worker, proxy = t.observed_worker(concurrency=2)
    worker.await_event("started", id=short)
    proxy.after = Once(lambda exchange: exchange.granted, HOLD)
    granted = t.enqueue()
    until("the second job is granted", lambda: proxy.after.exchange)

    worker.signal(signal.SIGTERM)
    t.await_outcome(granted, "released")
    t.open_gate()
    worker.await_exit()
    t.expect_one_attempt(short)
    t.expect_released(granted)
    expect("whether the released job had started", proxy.started_flags(), {False})
    expect("the runs", [event["id"] for event in worker.events("started")], [short])
    expect("the cancellations", worker.events("cancelled"), [])


def sigterm_releases_long_job(t):
    long = t.enqueue(gated=True)
    worker, proxy = t.observed_worker(concurrency=2, grace_ms=3000)
    worker.await_event("started", id=long)
    worker.stop()
    expect("the cancellations", [event["id"] for event in worker.events("cancelled")], [long])
    t.expect_released(long)
    expect("whether the released job had started", proxy.started_flags(), {True})


def defaults(t):
    """A slow machine can only lengthen the grace period that is measured here."""
    for _ in range(11):
        t.enqueue(gated=True)
    worker = t.worker(concurrency="default", grace_ms="default")
    worker.await_events(10, "started")
    signalled_at = time.monotonic()
    worker.signal(signal.SIGTERM)
    worker.await_event("cancelled")
    grace_seconds = time.monotonic() - signalled_at
    worker.await_exit()
    require(f"a grace period of {grace_seconds:.1f} s is the default", grace_seconds > 24.5)
    expect("the number of concurrent jobs", len(worker.events("started")), 10)


def lease_extended(t):
    """The handler reports nothing, so only the passing of time can cause an extension."""
    job_id = t.enqueue(gated=True)
    worker = t.worker(lease_ms=SHORT_LEASE_MS)
    worker.await_event("started", id=job_id)

    def await_expiry_after(claim, time_ms):
        job = t.await_job(job_id, claim, lambda job: "lease" in job and milliseconds(job["lease"]["expiresAt"]) > time_ms)
        return milliseconds(job["lease"]["expiresAt"])

    granted_until = await_expiry_after("the job is leased", 0)
    extended_until = await_expiry_after("the lease is extended", granted_until)
    worker.signal(signal.SIGINT)
    await_expiry_after("the stopping worker extends the lease", extended_until + SHORT_LEASE_MS)
    t.open_gate()
    worker.await_exit()
    t.expect_one_attempt(job_id)


def lease_lost(t):
    follow_ups = t.new_queue("then", shard=0)
    job_id = t.enqueue(gated=True, ignoreCancellation=True, then=[follow_ups])
    frozen = t.worker(lease_ms=SHORT_LEASE_MS)
    first = frozen.await_event("started", id=job_id)
    frozen.signal(signal.SIGSTOP)
    second = t.hand_over(job_id, t.worker())
    require("the fence increases", second["fence"] > first["fence"])

    frozen.signal(signal.SIGCONT)
    frozen.await_event("cancelled", id=job_id)
    t.expect_one_attempt(t.enqueue())  # The other worker is busy, so this shows that the resumed one continues.
    frozen.stop()
    job = t.cluster.job(job_id)
    expect("the state and fence", (job["state"], job.get("lease", {}).get("fence")), ("leased", second["fence"]))

    t.open_gate()
    job = t.await_state(job_id, "succeeded")
    expect("the history and result", (t.outcomes(job), job["result"]), (["expired", "succeeded"], {"fence": second["fence"]}))
    expect("the fences of the follow-ups", [job["payload"]["fence"] for job in t.cluster.jobs(follow_ups)], [second["fence"]])


def token_revoked(t):
    name, _ = token = t.new_token()
    running = t.enqueue(gated=True)
    proxy = t.proxy().open()
    revoked = t.worker(servers=[proxy.url], token=token, concurrency=2, lease_ms=SHORT_LEASE_MS)
    revoked.await_event("started", id=running)

    revoked_at = time.monotonic()
    t.cluster.call("DELETE", f"/v1/tokens/{name}", allow=[404])
    later = t.enqueue()
    revoked.await_event("error", code="unauthorized")
    revoked.await_event("cancelled", id=running)
    expect("the history of a later job", t.outcomes(t.cluster.job(later)), [])

    t.open_gate()
    second = t.hand_over(running, t.worker())
    expect("the result", t.await_state(running, "succeeded")["result"], {"fence": second["fence"]})
    t.expect_one_attempt(later)
    expect("the runs with the revoked token", [event["id"] for event in revoked.events("started")], [running])

    # A slow machine only lowers this rate.
    rejected = sum(exchange.status == 401 for exchange in proxy.exchanges)
    require(f"the worker backs off ({rejected} rejected requests)", rejected <= 10 + 10 * (time.monotonic() - revoked_at))


def thread_pool_starved(t):
    """While the pool is exhausted, the worker must also connect to another node, and keep a job that it is granted there."""
    proxies = [t.proxy().open(), t.proxy()]
    first = t.enqueue(gated=True, starve=True)
    worker = t.worker(servers=[proxy.url for proxy in proxies], concurrency=2, lease_ms=SHORT_LEASE_MS)
    worker.await_event("starved", id=first)
    proxies[1].open()
    proxies[0].close()
    second = t.enqueue(gated=True)

    granted = t.await_job(second, "the second job is leased", lambda job: "lease" in job)
    until_ms = milliseconds(granted["lease"]["expiresAt"]) + SHORT_LEASE_MS
    for job_id in first, second:
        claim = f"the lease of job {job_id} is extended"
        t.await_job(job_id, claim, lambda job: "lease" in job and milliseconds(job["lease"]["expiresAt"]) > until_ms)
    t.open_gate()
    t.expect_one_attempt(first)
    t.expect_one_attempt(second)
    expect("the cancellations", worker.events("cancelled"), [])


def work_role_only(t):
    """A last attempt must continue if its lease expired during an outage, and must be cancelled if it timed out."""

    def lost_extensions():
        results = [exchange.response.get("results", []) for exchange in proxy.exchanges if exchange.path.endswith("/extend")]
        return sum(result["status"] == "lease_lost" for each in results for result in each)

    proxy = t.proxy().open()
    outlasting = t.enqueue(gated=True, options={"maxAttempts": 1})
    proxy.before = lambda exchange: (503, {"status": 503, "code": "no_leader"}) if exchange.path.endswith("/extend") else None
    worker = t.worker(servers=[proxy.url], token=t.new_token(["work"]), concurrency=2, lease_ms=SHORT_LEASE_MS)
    worker.await_event("started", id=outlasting)
    t.await_state(outlasting, "dead")
    proxy.before = lambda exchange: None
    until("the worker learns of the expiry", lambda: lost_extensions() >= 2 or worker.events("cancelled"))
    expect("the cancellations after the outage", worker.events("cancelled"), [])

    timing_out = t.enqueue(gated=True, options={"maxAttempts": 1, "timeoutMs": SHORT_LEASE_MS})
    worker.await_event("cancelled", id=timing_out)
    t.open_gate()
    t.expect_one_attempt(outlasting)
    worker.stop()
    expect("the error of the job that timed out", t.await_state(timing_out, "dead")["error"], "timeout")
    expect("the forbidden requests", [exchange.path for exchange in proxy.exchanges if exchange.status == 403], [])


SCENARIOS = [
    defaults,
    thread_pool_starved,
    work_role_only,
    lease_lost,
    token_revoked,
    lease_extended,
    sigterm_releases_long_job,
    sigterm_finishes_short_job,
    lease_and_ack_lost,
    separate_ack_lost,
]
