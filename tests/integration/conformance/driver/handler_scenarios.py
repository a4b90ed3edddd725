"""What the author of a handler is promised."""

from trial import HOUR_MS, SHORT_LEASE_MS, milliseconds
from waiting import expect, require, until


def unknown_type(t):
    unknown = t.enqueue(job_type="newer")
    known, untyped = t.enqueue(), t.enqueue(job_type=None)
    proxy = t.proxy().open()
    old = t.worker(servers=[proxy.url], types=["task"])
    t.expect_one_attempt(known)
    t.expect_one_attempt(untyped)
    job = t.await_job(unknown, "the job is released with a delay", lambda job: job["state"] == "scheduled")
    require("the reason for the release names the type", "newer" in job["attempts"][-1].get("reason", ""))
    old.stop()
    expect("whether the released job had started", proxy.started_flags(), {False})
    expect("the runs of the unknown type", old.events("started", id=unknown), [])
    job = t.cluster.job(unknown)
    expect("the used attempts and history", (job["attempt"], t.outcomes(job)), (0, ["released"]))

    new = t.worker(types=["task", "newer"])
    expect("the handler", t.hand_over(unknown, new)["handler"], "newer")
    t.expect_one_attempt(unknown)


def cancel(t):
    """The second job also shows that a worker leases no more than it can run."""
    running, waiting = t.enqueue(gated=True), t.enqueue()
    worker = t.worker(lease_ms=SHORT_LEASE_MS, concurrency=1)
    worker.await_event("started", id=running)
    expect("the history of the waiting job", t.outcomes(t.cluster.job(waiting)), [])
    t.cluster.call("DELETE", f"/v1/jobs/{running}")
    worker.await_event("cancelled", id=running)
    t.await_state(running, "cancelled")
    t.await_state(waiting, "succeeded")


def progress_and_logs(t):
    """The lease is long, so neither can wait for a regular extension."""

    def logs(job_id):
        return [line["message"] for line in t.cluster.call("GET", f"/v1/jobs/{job_id}/logs")["logs"]]

    running = t.enqueue(gated=True, progress={"done": 3, "of": 20}, log="Größe: 3 €")
    t.worker()
    t.await_job(running, "the progress is visible", lambda job: job.get("progress") == {"done": 3, "of": 20})
    until("the running job has a log", lambda: logs(running))
    t.open_gate()
    t.expect_one_attempt(running)
    expect("the log", logs(running), ["Größe: 3 €"])

    short = t.enqueue(log="sent with the outcome")
    t.expect_one_attempt(short)
    expect("the log of a short job", logs(short), ["sent with the outcome"])


def outcomes(t, **worker_options):
    def hours_until_due(job):
        return (milliseconds(job["runAt"]) - milliseconds(job["createdAt"])) // HOUR_MS

    follow_ups = t.new_queue("then", shard=0)
    thrown = t.enqueue(outcome="throw", then=[follow_ups])
    dead = t.enqueue(outcome="dead", then=[follow_ups])
    retried = t.enqueue(outcome="retry", delayMs=5 * HOUR_MS, then=[follow_ups])
    rescheduled = t.enqueue(outcome="reschedule", delayMs=7 * HOUR_MS, then=[follow_ups])
    rejected = t.enqueue(then=[follow_ups, "another-team"])
    worker = t.worker(concurrency=5, **worker_options)

    job = t.await_outcome(thrown, "failed")
    expect("a handler that throws", (job["state"], hours_until_due(job), "on purpose" in job["error"]), ("scheduled", 1, True))
    job = t.await_state(dead, "dead")
    expect("a permanent failure", (job["attempt"], "on purpose" in job["error"]), (1, True))
    job = t.await_outcome(retried, "failed")
    expect("a retry after a delay", (job["state"], job["attempt"], hours_until_due(job)), ("scheduled", 1, 5))
    job = t.await_outcome(rescheduled, "rescheduled")
    expect("a reschedule", (job["state"], job["runs"], job["attempt"], hours_until_due(job)), ("scheduled", 1, 0, 7))
    job = t.await_outcome(rejected, "failed")
    require(f"the error names the forbidden follow-up ({job['error']})", "another-team" in job["error"])
    expect("the parents of the follow-ups", [job["parent"] for job in t.cluster.jobs(follow_ups)], [rescheduled])
    return worker


def two_shards(t):
    queues = [t.queue, t.new_queue("other", shard=1)]
    worker = t.worker(queues=queues, concurrency=2)
    for queue in queues * 2:
        t.expect_one_attempt(t.enqueue(queue=queue))
    worker.stop()


def pull_ahead(t):
    distant, near = (t.enqueue(options={"delayMs": hours * HOUR_MS}) for hours in (3, 1))
    worker = t.worker(concurrency=2, options={"pullAheadMs": 2 * HOUR_MS})
    t.expect_one_attempt(near)
    t.expect_one_attempt(t.enqueue(options={"delayMs": HOUR_MS}))
    worker.stop()
    job = t.cluster.job(distant)
    expect("the state and history of a job that is due later", (job["state"], t.outcomes(job)), ("scheduled", []))


def suspects(t):
    """A crash takes the last attempt of only one of the jobs whose leases have expired twice."""
    options = {"maxAttempts": 3, "retry": {"backoff": "fixed", "baseMs": 1}}
    ids = t.enqueue_all([t.job(gated=True, options=options) for _ in range(6)])
    for attempt in (1, 2):
        t.cluster.call("POST", "/v1/leases", {"queues": [t.queue], "maxJobs": 6, "leaseMs": 1000})
        for job_id in ids:
            t.await_job(job_id, "the lease expires", lambda job, n=attempt: (job["state"], job["attempt"]) == ("ready", n))
    worker = t.worker(concurrency=6, lease_ms=SHORT_LEASE_MS)
    chosen = worker.await_event("started")["id"]
    others = [job_id for job_id in ids if job_id != chosen]
    require("the others have been released", all("released" in t.outcomes(t.cluster.job(job_id)) for job_id in others))
    # On a busy machine, the kill could otherwise coincide with their next grant.
    t.cluster.call("POST", f"/v1/queues/{t.queue}/pause")
    for job_id in others:
        t.await_outcome(job_id, "released")
    worker.kill()
    t.cluster.call("POST", f"/v1/queues/{t.queue}/resume")
    t.open_gate()
    t.worker(concurrency=6)
    t.await_state(chosen, "dead")
    for job_id in others:
        t.await_state(job_id, "succeeded")


SCENARIOS = [suspects, unknown_type, cancel, progress_and_logs, outcomes, two_shards, pull_ahead]
