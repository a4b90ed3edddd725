"""The order of progress reports, and the patches of a resume state."""

import json

from proxy import DROP, Once
from waiting import expect, require

STEPS = 30
STEP_BYTES = 100
TURNS = 8


def extends_in(exchanges):
    return [item for exchange in list(exchanges) for item in exchange.request.get("extends", [])]


def delayed_progress_is_ignored(t):
    """The first report arrives again just before the ack, as if a frozen node had held it back."""
    _, proxy = t.observed_worker()

    def repeat_first_report(_):
        first = next(item for item in extends_in(proxy.exchanges) if "progress" in item)
        [result] = t.cluster.call("POST", "/v1/leases/extend", {"extends": [first]})["results"]
        expect("the result of the delayed report", result["status"], "ok")

    proxy.before = Once(lambda exchange: exchange.acks, repeat_first_report)
    job_id = t.enqueue(gated=True, progress=1, finalProgress=2)
    t.await_job(job_id, "the progress is visible", lambda job: job.get("progress") == 1)
    t.open_gate()
    expect("the final progress", t.expect_one_attempt(job_id)["progress"], 2)


def run_steps(t, before=lambda _: None, after=lambda _: None):
    """Checks that a job stores all its steps in one attempt, and returns the writes that the worker sent."""
    worker, proxy = t.observed_worker()
    proxy.before, proxy.after = before, after
    job_id = t.enqueue(gated=True, steps=STEPS, stepBytes=STEP_BYTES)
    steps = {f"step-{index}": "x" * STEP_BYTES for index in range(STEPS)}
    job = t.await_job(job_id, "the last step is stored", lambda job: f"step-{STEPS - 1}" in str(job.get("resumeState")))
    expect("the state", json.dumps(job["resumeState"]), json.dumps({"steps": steps}))
    expect("the attempts", t.outcomes(job), ["running"])
    worker.kill()
    return [item for item in extends_in(proxy.requests) if "resumeSequence" in item]


def whole_states(writes):
    """Returns the number of steps in each write of the whole state."""
    return sorted({len(write["resumeState"]["steps"]) for write in writes if "resumeState" in write})


def patch_of(step):
    return lambda exchange: f'/steps/step-{step}"' in json.dumps(exchange.request)


def steps_send_only_their_changes(t):
    writes = run_steps(t)
    expect("the whole states", whole_states(writes), [1])
    # Each step logs a line. Lines accumulate while another extension is in flight, and the next write carries them all.
    sizes = [len(json.dumps(write | {"logs": []})) for write in writes]
    require(f"no write grows with the earlier steps: {sizes}", max(sizes) < STEP_BYTES + 300)
    lines = {json.dumps([write["resumeSequence"], line]) for write in writes for line in write.get("logs", [])}
    require("no write repeats the log lines of earlier steps", len(lines) <= STEPS)


def steps_survive_lost_and_delayed_patches(t):
    lost_request, lost_response = Once(patch_of(3), DROP), Once(patch_of(6), DROP)

    def deliver_earlier_patches(_):
        for rule in lost_response, lost_request:
            t.cluster.call("POST", "/v1/leases/extend", rule.exchange.request)

    delayed = Once(patch_of(9), deliver_earlier_patches)
    writes = run_steps(t, before=lambda exchange: lost_request(exchange) or delayed(exchange), after=lost_response)
    require("the patches were delivered late", delayed.exchange)
    expect("the whole states", whole_states(writes), [1])


def mismatched_patch_is_followed_by_the_whole_state(t):
    def replace_state(exchange):
        [item] = exchange.request["extends"]
        other = {"token": item["token"], "leaseMs": item["leaseMs"], "resumeState": {"steps": {"other": 1}}}
        t.cluster.call("POST", "/v1/leases/extend", {"extends": [other]})

    expect("the whole states", whole_states(run_steps(t, before=Once(patch_of(9), replace_state))), [1, 10])


def run_turns(t, before=lambda _: None, after=lambda _: None):
    """Checks that a job stores all its steps and sleeps without using an attempt, and returns the writes that the worker sent."""
    worker, proxy = t.observed_worker()
    proxy.before, proxy.after = before, after
    job_id = t.enqueue(gated=True, steps=TURNS, stepBytes=STEP_BYTES, stepSleepMs=1)
    last = f"sleep-{TURNS - 1}"
    job = t.await_job(job_id, "the last sleep is stored", lambda job: last in str(job.get("resumeState")))
    expect("the steps", job["resumeState"]["steps"], {f"step-{index}": "x" * STEP_BYTES for index in range(TURNS)})
    expect("the sleeps", list(job["resumeState"]["sleeps"]), [f"sleep-{index}" for index in range(TURNS)])
    t.open_gate()
    t.expect_one_attempt(job_id)
    worker.kill()
    releases = [item for exchange in proxy.requests for item in exchange.request.get("releases", [])]
    return [item for item in extends_in(proxy.requests) + releases if "resumeSequence" in item]


def release_of(turn):
    return lambda exchange: f'/sleeps/sleep-{turn}"' in json.dumps(exchange.request)


def has_release_patches(t):
    return t.cluster.call("GET", "/v1/cluster")["clusterVersion"] >= 5


def expect_only_whole_states(t):
    expect("the whole states", whole_states(run_turns(t)), list(range(1, TURNS + 1)))


def turns_send_only_their_changes(t):
    """One release is lost, one loses its response, and both arrive again during a later lease."""
    if not has_release_patches(t):
        expect_only_whole_states(t)
        return
    lost_request, lost_response = Once(release_of(2), DROP), Once(release_of(4), DROP)

    def deliver_earlier_releases(_):
        for rule in lost_response, lost_request:
            t.cluster.call("POST", "/v1/leases/release", rule.exchange.request)

    delayed = Once(release_of(6), deliver_earlier_releases)
    writes = run_turns(t, before=lambda exchange: lost_request(exchange) or delayed(exchange), after=lost_response)
    require("the releases were delivered late", delayed.exchange)
    expect("the whole states", whole_states(writes), [1])
    sizes = [len(json.dumps(write | {"logs": []})) for write in writes]
    require(f"no write grows with the earlier turns: {sizes}", max(sizes) < STEP_BYTES + 400)


def mismatched_release_is_followed_by_the_whole_state(t):
    if not has_release_patches(t):
        expect_only_whole_states(t)
        return

    def replace_state(exchange):
        [item] = exchange.request["releases"]
        other = {"token": item["token"], "leaseMs": 60_000, "resumeState": {"sleeps": {"other": 1}}}
        t.cluster.call("POST", "/v1/leases/extend", {"extends": [other]})

    expect("the whole states", whole_states(run_turns(t, before=Once(release_of(4), replace_state))), [1, 5])


SCENARIOS = [
    delayed_progress_is_ignored,
    steps_send_only_their_changes,
    steps_survive_lost_and_delayed_patches,
    mismatched_patch_is_followed_by_the_whole_state,
    turns_send_only_their_changes,
    mismatched_release_is_followed_by_the_whole_state,
]
