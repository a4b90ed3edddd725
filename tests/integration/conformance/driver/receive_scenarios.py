"""A message is never lost silently: not to a timeout, a type that does not fit, or a success."""

from message_scenarios import await_wait, receives, send, stored
from trial import HOUR_MS, LONG_MS
from waiting import expect, require

SNOOZE = {"outcome": "snooze", "delayMs": HOUR_MS}
DEATH = {"outcome": "dead"}


def await_rest(t, job_id):
    return t.await_job(job_id, f"job {job_id} is dead or scheduled", lambda job: job["state"] in ("dead", "scheduled"))


def run_again(t, job_id):
    if await_rest(t, job_id)["state"] == "dead":
        t.cluster.call("POST", f"/v1/jobs/{job_id}/retry")
    else:
        t.cluster.call("PATCH", f"/v1/jobs/{job_id}", {"delayMs": 0})


def outcome_in_run(worker, job_id, run, call=0):
    """Counts only the runs in which the receive has returned, from 1."""
    return worker.await_events(run, "received", id=job_id, call=call)[run - 1]["message"]


def warnings(t, job_id, prefix):
    lines = t.cluster.call("GET", f"/v1/jobs/{job_id}/logs")["logs"]
    return [line["message"] for line in lines if line.get("level") == "warning" and line["message"].startswith(prefix)]


def timeout_is_forgotten_after_a_snooze_or_a_death(t):
    worker = t.worker()
    for ending in SNOOZE, DEATH, {"outcome": "throw", "options": {"maxAttempts": 1}}:
        job_id = t.enqueue(receives=receives(0, 0), steps=1, stepBytes=1, **ending)
        before = await_rest(t, job_id)["resumeState"]
        run_again(t, job_id)
        expect("the deadlines after another look", await_rest(t, job_id)["resumeState"], before)
        send(t, job_id, "late")
        run_again(t, job_id)
        expect(f"the messages after {ending}", [outcome_in_run(worker, job_id, 3, call) for call in (0, 1)], [[0, "late"], None])


def timeout_is_kept_until_the_last_attempt(t):
    job_id, worker = t.enqueue(receives=receives(0), outcome="throw", options={"maxAttempts": 2}), t.worker()
    await_rest(t, job_id)
    send(t, job_id, "late")
    for run, message in (2, None), (3, [0, "late"]):
        run_again(t, job_id)
        expect(f"the message in run {run}", outcome_in_run(worker, job_id, run), message)


def timeout_is_kept_after_a_reaction(t):
    worker = t.worker()
    for ending in SNOOZE, DEATH:
        ids = [t.enqueue(receives=receives(0), reaction=reaction, **ending) for reaction in ("step", "sleep", "advance")]
        ids.append(t.enqueue(receives=[*receives(0), {"message": "other", "timeoutMs": LONG_MS}], **ending))
        await_wait(t, ids[-1], 1)
        send(t, ids[-1], "received", name="other")
        for job_id in ids:
            await_rest(t, job_id)
            send(t, job_id, "late")
            run_again(t, job_id)
            run = 3 if job_id == ids[-1] else 2
            expect(f"the message of job {job_id}", outcome_in_run(worker, job_id, run), None)


def timeout_is_kept_after_the_step_of_an_earlier_run(t):
    """The step has stored no outcome, and the run in which the job dies does not reach it."""
    job_id, worker = t.enqueue(receives=receives(0), reaction="failingStep", gated=True, **DEATH), t.worker()
    t.await_state(job_id, "scheduled")
    t.open_gate()
    send(t, job_id, "late")
    for run in 2, 3:
        run_again(t, job_id)
        expect(f"the message in run {run}", outcome_in_run(worker, job_id, run), None)


def timeout_is_kept_after_a_shutdown(t):
    job_id, worker = t.enqueue(receives=receives(0), gated=True), t.worker(grace_ms=3000)
    worker.await_event("received")
    worker.stop()
    t.expect_released(job_id)
    send(t, job_id, "late")
    expect("the message", outcome_in_run(t.worker(), job_id, 1), None)


def integers(*timeouts_ms):
    return [receive | {"integer": True} for receive in receives(*timeouts_ms)]


def retry_skips_one_unfit_message(t):
    job_id = t.enqueue(receives=integers(LONG_MS))
    send(t, job_id, "bad", "worse")
    worker = t.worker()
    for skipped in 0, 1:
        require("the error names the type", "cannot be read as" in t.await_state(job_id, "dead")["error"])
        expect("the warnings", len(warnings(t, job_id, "The handler skips")), skipped)
        run_again(t, job_id)
    job = await_rest(t, job_id)
    expect("the awaited message", job.get("awaitMessage"), {"name": "paid & sent", "index": 2})
    send(t, job_id, 7)
    t.await_state(job_id, "succeeded")
    expect("the message", outcome_in_run(worker, job_id, 1), [2, 7])
    expect("the skipped messages", [text.split()[4] for text in warnings(t, job_id, "The handler skips message")], ["0", "1"])


def unfit_message_needs_one_retry_after_a_timeout(t):
    """The death makes the first receive look again, so that one meets the message."""
    job_id, worker = t.enqueue(receives=integers(0, LONG_MS)), t.worker()
    await_wait(t, job_id, 1)
    send(t, job_id, "bad")
    t.await_state(job_id, "dead")
    send(t, job_id, 7)
    run_again(t, job_id)
    expect("the message", outcome_in_run(worker, job_id, 3), [1, 7])


def reschedule_drops_a_skipped_message(t):
    job_id = t.enqueue(receives=integers(0), outcome="reschedule", delayMs=HOUR_MS)
    send(t, job_id, "bad")
    t.worker()
    run_again(t, job_id)
    expect("the state and the messages", (await_rest(t, job_id)["state"], stored(t, job_id)), ("scheduled", []))


def stored_receive_decides_about_an_unfit_message(t):
    """Another worker, or another version of the handler, has left each state."""
    cases = [({"unfit": 0}, [5, 6], [0, 5]), ({"unfit": 0, "skipped": 0}, [5, 6], [1, 6])]
    cases += [] if t.language == "typescript" else [({"index": 0}, ["bad", 6], None)]
    ids = [t.enqueue(receives=integers(0)) for _ in cases]
    leased = t.cluster.call("POST", "/v1/leases", {"queues": [t.queue], "maxJobs": len(ids)})["jobs"]
    for job, (fields, payloads, _) in zip(leased, cases, strict=True):
        send(t, job["id"], *payloads)
        state = {"receives": {"receive-0": {"message": "paid & sent", "deadline": 0, **fields}}}
        t.cluster.call("POST", "/v1/leases/release", {"releases": [{"token": job["lease"]["token"], "resumeState": state}]})
    worker = t.worker()
    for job, (fields, _, message) in zip(leased, cases, strict=True):
        if message:
            expect(f"the message after {fields}", outcome_in_run(worker, job["id"], 1), message)
        else:
            run_again(t, job["id"])
            t.await_state(job["id"], "dead")
            expect("the outcomes of a receive with an index", worker.events("received", id=job["id"]), [])


def success_warns_of_unread_messages(t):
    read, late, ignored = (t.enqueue(receives=receives(*[0] * count), gated=True) for count in (1, 1, 0))
    for job_id in read, late, ignored:
        send(t, job_id, "first")
    t.worker(concurrency=3).await_events(2, "received")
    send(t, late, "second")
    t.open_gate()
    # The suite also runs against the previous release's nodes, which only warn.
    count = 1 if t.cluster.call("GET", "/v1/cluster")["clusterVersion"] >= 5 else None
    for job_id, first_unread in (read, None), (late, 1), (ignored, 0):
        t.expect_one_attempt(job_id)
        text = f'The job succeeded with 1 unread message. The first is "paid & sent" #{first_unread}.'
        expect("the warnings", warnings(t, job_id, ""), [] if first_unread is None else [text])
        expect("the count", t.cluster.job(job_id).get("unreadMessages"), None if first_unread is None else count)


# A TypeScript receive does not check its payload.
WITH_TYPES = [retry_skips_one_unfit_message, unfit_message_needs_one_retry_after_a_timeout, reschedule_drops_a_skipped_message]
SCENARIOS = [
    timeout_is_forgotten_after_a_snooze_or_a_death,
    timeout_is_kept_until_the_last_attempt,
    timeout_is_kept_after_a_reaction,
    timeout_is_kept_after_the_step_of_an_earlier_run,
    timeout_is_kept_after_a_shutdown,
    *WITH_TYPES,
    stored_receive_decides_about_an_unfit_message,
    success_warns_of_unread_messages,
]
