"""What a worker promises about the jobs that it leases before it has a slot for them.

A worker decides by the durations that it measures. The scenarios therefore warm it up until its long poll asks for prefetched
jobs, and then enqueue their jobs atomically. A slow machine only prolongs the warm-up.
"""

from proxy import HOLD
from trial import HOUR_MS, SHORT_LEASE_MS
from waiting import expect, require, until


def block_with_waiting_jobs(t, proxy, starve=False, **job):
    """Makes a worker with one slot prefetch jobs behind a gated one. Returns the gated job's id and the prefetched ids."""
    t.warm_up(proxy)
    gated, *_ = t.enqueue_all([t.job(gated=True, starve=starve), *(t.job(**job) for _ in range(3))])
    grant = until("the jobs are granted", lambda: [exchange for exchange in proxy.exchanges if gated in exchange.granted])[0]
    require("jobs are prefetched behind the gated job", grant.prefetched)
    return gated, grant.prefetched


def prefetch_fast_handlers(t):
    worker, proxy = t.observed_worker(concurrency=2, options={"maxPrefetch": 5})
    t.warm_up(proxy)
    ids = t.run_all([t.job() for _ in range(60)])
    worker.stop()
    require("jobs are prefetched", set(ids) & set(proxy.prefetched()))
    require(f"maxPrefetch is respected ({proxy.prefetch_limits()})", max(proxy.prefetch_limits()) <= 5)
    require("acks travel in lease requests", any(exchange.is_lease and exchange.acks for exchange in proxy.exchanges))
    jobs = t.cluster.jobs(t.queue)
    expect("the attempts that the jobs used", {job["attempt"] for job in jobs}, {1})
    expect("the runs", sorted(event["id"] for event in worker.events("started")), sorted(job["id"] for job in jobs))


def prefetch_slow_handlers(t):
    """A worker holds only the jobs that it expects to start within 50 ms."""
    _, proxy = t.observed_worker()
    t.run_all([t.job(sleepMs=100) for _ in range(4)])
    expect("the prefetch limits with slow handlers", set(proxy.prefetch_limits()), {0})
    t.run_all([t.job(sleepMs=20) for _ in range(30)])
    require(f"the limit follows the handlers' duration ({proxy.prefetch_limits()})", max(proxy.prefetch_limits()) <= 2)


def prefetch_disabled(t):
    _, proxy = t.observed_worker(concurrency=2, options={"maxPrefetch": 0})
    t.run_all([t.job() for _ in range(30)])
    expect("the prefetch limits", set(proxy.prefetch_limits()), {0})


def prefetch_rejected(t):
    """The proxy responds like a node whose Limits:LeaseJobs allows no prefetched jobs."""
    errors = [{"pointer": "/prefetch", "detail": "Too many jobs"}]
    rejection = 400, {"status": 400, "code": "invalid_request", "detail": "Too many jobs", "errors": errors}
    proxy = t.proxy().open()
    proxy.before = lambda exchange: rejection if "prefetch" in exchange.request else None
    worker = t.worker(servers=[proxy.url])
    until("the worker asks for prefetched jobs", lambda: t.run_all([t.job() for _ in range(5)]) and any(proxy.prefetch_limits()))
    t.run_all([t.job() for _ in range(10)])
    worker.stop()
    expect("the rejected requests", sum(limit > 0 for limit in proxy.prefetch_limits()), 1)
    expect("the reported errors", worker.events("error"), [])
    expect("the attempts that the jobs used", {job["attempt"] for job in t.cluster.jobs(t.queue)}, {1})


def prefetch_exclusions(t):
    """The limits have room for all jobs, and each job has its own group, so only the rules for prefetch hold a job back."""
    rate = {"permits": 100_000, "perMs": 1000}
    concurrency_limit, rate_limit = f"{t.queue}.concurrency", f"{t.queue}.rate"
    t.cluster.call("PUT", f"/v1/limits/{concurrency_limit}", {"concurrency": 1000})
    t.cluster.call("PUT", f"/v1/limits/{rate_limit}", {"rate": rate})
    _, proxy = t.observed_worker()

    def prefetched(settings, *options):
        t.warm_up(proxy)
        t.cluster.call("PATCH", f"/v1/queues/{t.queue}", settings)
        ids = t.run_all([t.job(), *(t.job(options=each) for each in options)])
        t.cluster.call("PATCH", f"/v1/queues/{t.queue}", dict.fromkeys(settings))
        return [job_id for job_id in proxy.prefetched() if job_id in ids]

    require("an ordinary job is prefetched", prefetched({}, {}))
    require("a job with a long timeout is prefetched", prefetched({}, {"timeoutMs": HOUR_MS}))
    require("jobs of many groups are prefetched", prefetched({}, *({"group": f"g{i}"} for i in range(20))))
    for options in (
        {"maxAttempts": 1},
        {"timeoutMs": 9_999},
        {"expireAfterMs": HOUR_MS},
        {"limits": [concurrency_limit]},
        {"limits": [rate_limit]},
    ):
        expect(f"the prefetched jobs with {options}", prefetched({}, options, options), [])
    expect("the prefetched jobs of few groups", prefetched({}, {"group": "a"}, {"group": "b"}), [])
    for settings in {"concurrency": 1000}, {"rate": rate}, {"defaults": {"limits": [concurrency_limit]}}:
        expect(f"the prefetched jobs of a queue with {settings}", prefetched(settings, {}, {}), [])


def handler_turns_slow(t):
    worker, proxy = t.observed_worker()
    gated, waiting = block_with_waiting_jobs(t, proxy, starve=True)
    for job_id in waiting:
        t.await_outcome(job_id, "released")
        t.expect_released(job_id)
        expect("the runs of a released job", worker.events("started", id=job_id), [])
    expect("whether the released jobs had started", until("the releases are confirmed", proxy.started_flags), {False})
    t.open_gate()
    for job_id in gated, *waiting:
        t.expect_one_attempt(job_id)
        expect("the number of runs", len(worker.await_events(1, "started", id=job_id)), 1)


def crash_with_waiting_jobs(t):
    """The gated job simulates one that kills its workers. The proxy withholds releases, so the crash always comes first."""
    crashing, proxy = t.observed_worker(lease_ms=SHORT_LEASE_MS)
    t.warm_up(proxy)
    proxy.before = lambda exchange: HOLD if "releases" in exchange.request else None
    poison, waiting = block_with_waiting_jobs(t, proxy, options={"maxAttempts": 2})
    crashing.await_event("started", id=poison)
    crashing.kill()
    for job_id in poison, *waiting:
        job = t.await_outcome(job_id, "expired")
        expect("the state and used attempts after the crash", (job["state"], job["attempt"]), ("scheduled", 1))

    worker, proxy = t.observed_worker()
    t.warm_up(proxy)
    t.cluster.call("POST", f"/v1/queues/{t.queue}/pause")
    for job_id in poison, *waiting:
        t.cluster.call("PATCH", f"/v1/jobs/{job_id}", {"delayMs": 0} | ({"priority": 9} if job_id == poison else {}))
        t.await_state(job_id, "ready")
    t.cluster.call("POST", f"/v1/queues/{t.queue}/resume")
    worker.await_event("started", id=poison)
    worker.kill()
    for job_id in waiting:
        job = t.cluster.job(job_id)
        found = job["state"], job["attempt"], t.outcomes(job)
        expect("the state, used attempts and history after the second crash", found, ("ready", 1, ["expired"]))


def ack_does_not_wait(t):
    worker, proxy = t.observed_worker(concurrency=3)
    worker.await_event("started", id=t.enqueue(gated=True))
    t.run_all([t.job(sleepMs=100)])

    # These jobs take every slot as soon as the first one ends, so no lease request is due that could carry its ack.
    t.warm_up(proxy)
    fast, *_ = t.enqueue_all([t.job(), *(t.job(gated=True) for _ in range(4))])
    t.expect_one_attempt(fast)
    expired = [exchange for exchange in proxy.exchanges if exchange.request.get("waitMs") and not exchange.granted]
    expect("the long polls that ran out before the acks were sent", expired, [])


SCENARIOS = [
    crash_with_waiting_jobs,
    prefetch_exclusions,
    prefetch_slow_handlers,
    prefetch_fast_handlers,
    prefetch_disabled,
    prefetch_rejected,
    handler_turns_slow,
    ack_does_not_wait,
]
