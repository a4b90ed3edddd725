"""The rules for messages that concern workers and senders."""

import json
import random
import threading
import uuid

from proxy import DROP, Once
from trial import LONG_MS, SHORT_LEASE_MS, milliseconds
from waiting import expect, require, until

ORDERS = 250  # in each of the four clients
WAVE = 50

_killing = threading.Lock()


def receives(*timeouts_ms):
    return [{"message": "paid & sent", "timeoutMs": timeout_ms} for timeout_ms in timeouts_ms]


def send(t, job_id, *payloads, name="paid & sent"):
    for payload in payloads:
        t.cluster.call("POST", f"/v1/jobs/{job_id}/messages", {"name": name, "payload": payload}, key=uuid.uuid4().hex)


def stored(t, job_id):
    return [[each["index"], each["payload"]] for each in t.cluster.call("GET", f"/v1/jobs/{job_id}/messages")["messages"]]


def received(workers, job_id, runs=0):
    """Returns the outcome of each receive, and checks that every run of the handler got the same one."""
    outcomes = {}
    for event in (event for worker in workers for event in worker.events("received", id=job_id, runs=runs)):
        expect(f"a replay in job {job_id}", event["message"], outcomes.setdefault(event["call"], event["message"]))
    return [outcomes[call] for call in sorted(outcomes)]


def await_wait(t, job_id, call):
    def waits(job):
        return "awaitMessage" in job and f"receive-{call}" in job["resumeState"]["receives"]

    return t.await_job(job_id, f"receive {call} waits", waits)


def messages_arrive_early_or_late(t):
    job_id = t.enqueue(receives=receives(0, LONG_MS, 0), steps=1, stepBytes=1)
    send(t, job_id, "unread", name="other")
    send(t, job_id, {"early": True})
    worker = t.worker()
    expect("the awaited message", await_wait(t, job_id, 1)["awaitMessage"], {"name": "paid & sent", "index": 1})
    send(t, job_id, None)
    t.expect_one_attempt(job_id)
    worker.stop()
    expect("the messages", received([worker], job_id), [[0, {"early": True}], [1, None], None])
    expect("the runs of the handler", len(worker.events("started")), 2)
    expect("the first message after the success", stored(t, job_id)[0], [0, "unread"])


def message_after_a_timeout_goes_to_the_next_receive(t):
    job_id, endless = t.enqueue(receives=receives(300, LONG_MS)), t.enqueue(receives=receives(None))
    worker = t.worker()
    waiting = await_wait(t, job_id, 1)
    t.cluster.call("PATCH", f"/v1/jobs/{job_id}", {"delayMs": 0})
    expect("the state after an early run", t.await_state(job_id, "scheduled")["resumeState"], waiting["resumeState"])
    send(t, job_id, "late")
    t.expect_one_attempt(job_id)
    require("a receive without a timeout is rejected", "finite timeout" in t.await_state(endless, "dead")["error"])
    worker.stop()
    expect("the messages", received([worker], job_id), [None, [0, "late"]])


def message_after_the_deadline_wins(t):
    job_id = t.enqueue(receives=receives(1))
    [job] = t.cluster.call("POST", "/v1/leases", {"queues": [t.queue]})["jobs"]
    state = {"receives": {"receive-0": {"message": "paid & sent", "deadline": milliseconds(job["createdAt"])}}}
    t.cluster.call("POST", "/v1/leases/release", {"releases": [{"token": job["lease"]["token"], "resumeState": state}]})
    send(t, job_id, "just in time")
    expect("the message", t.worker().await_event("received")["message"], [0, "just in time"])


def retried_job_keeps_its_positions(t):
    job_id = t.enqueue(receives=receives(0, 0), gated=True, outcome="dead")
    send(t, job_id, "a")
    first = t.worker(lease_ms=SHORT_LEASE_MS)
    first.await_event("received", call=1)
    first.kill()
    send(t, job_id, "b")
    t.open_gate()
    t.hand_over(job_id, second := t.worker())
    t.await_state(job_id, "dead")
    second.await_event("received", call=1)
    expect("the messages after an expired lease", received([first, second], job_id), [[0, "a"], None])
    t.cluster.call("POST", f"/v1/jobs/{job_id}/retry")
    expect("the second message after a retry", second.await_events(2, "received", call=1)[-1]["message"], [1, "b"])
    t.await_state(job_id, "dead")
    t.cluster.call("PATCH", f"/v1/jobs/{job_id}", {"resumeState": None})
    t.cluster.call("POST", f"/v1/jobs/{job_id}/retry")
    expect("the first message after starting over", second.await_events(3, "received", call=0)[-1]["message"], [0, "a"])


def reschedule_keeps_unread_messages(t):
    job_id = t.enqueue(receives=receives(LONG_MS, LONG_MS), outcome="reschedule", delayMs=0)
    send(t, job_id, *"abc")
    worker = t.worker()
    await_wait(t, job_id, 1)
    worker.stop()
    expect("the messages", [received([worker], job_id, runs) for runs in (0, 1)], [[[0, "a"], [1, "b"]], [[0, "c"]]])
    expect("the remaining messages", stored(t, job_id), [[0, "c"]])


def repeated_send_does_not_reach_the_next_holder(t):
    holders = [t.enqueue(options={"unique": {"key": "order"}})]

    def replace_holder(_):
        t.cluster.call("DELETE", f"/v1/jobs/{holders[0]}")
        holders.append(t.enqueue(options={"unique": {"key": "order"}}))
        return DROP

    proxy = t.proxy().open()
    proxy.after = Once(lambda exchange: exchange.path.endswith("/messages"), replace_holder)
    producer = t.producer(servers=[proxy.url], token=t.new_token(["complete"]))
    [result] = producer.enqueue([t.call("a", uniqueKey="order", message={"name": "paid"})])
    expect("the recipient", result.get("id"), holders[0])
    expect("the messages", [stored(t, job_id) for job_id in holders], [[[0, {"name": "a"}]], []])
    [result] = producer.enqueue([t.call("b", message={"name": "paid", "id": holders[0]})])
    expect("the code for a cancelled job", result.get("code"), "wrong_state")


def receive_is_postponed_if_messages_are_unreadable(t):
    proxy = t.proxy().open()
    proxy.before = lambda exchange: (501, {}) if exchange.path.endswith("/messages") else None
    job_id, plain = t.enqueue(receives=receives(0)), t.enqueue()
    worker = t.worker(concurrency=2, servers=[proxy.url])
    expect("the used attempts", t.await_state(job_id, "scheduled")["attempt"], 0)
    t.expect_one_attempt(plain)
    until("the worker warns", lambda: "its messages cannot be read" in worker.log_path.read_text())
    expect("the outcomes of the receive", worker.events("received"), [])


def earlier_worker_leaves_a_receiving_job(t, earlier_commands):
    job_id = t.enqueue(receives=receives(LONG_MS))
    current, command = t.worker(), t.command
    await_wait(t, job_id, 0)
    current.stop()
    send(t, job_id, "a")
    t.command = earlier_commands[t.language]
    earlier = t.worker()
    t.await_job(job_id, "the earlier worker releases the job", lambda job: "resume state" in json.dumps(job["attempts"]))
    earlier.stop()
    expect("the jobs that the earlier worker started", earlier.events("started"), [])
    t.command = command
    expect("the message", t.worker().await_event("received")["message"], [0, "a"])
    t.expect_one_attempt(job_id)


def wait_of_an_earlier_worker_ends(t, earlier_commands):
    job_id = t.enqueue(receives=receives(0, LONG_MS))
    command, t.command = t.command, earlier_commands[t.language]
    earlier = t.worker()
    await_wait(t, job_id, 1)
    earlier.stop()
    t.command = command
    current = t.worker()
    send(t, job_id, "a")
    t.expect_one_attempt(job_id)
    current.stop()
    expect("the messages", received([earlier, current], job_id), [None, [0, "a"]])


def orders_get_their_messages_despite_kills(t):
    t.cluster.call("PATCH", f"/v1/queues/{t.queue}", {"defaults": {"retry": {"baseMs": 100}}})
    ids = t.enqueue_all([t.job(receives=receives(*[LONG_MS] * 3), options={"unique": {"key": str(i)}}) for i in range(ORDERS)])
    producer, workers, choices = t.producer(token=t.new_token(["complete"])), [], random.Random(1)
    sent = dict.fromkeys(range(ORDERS), 0)
    calls = waves = 0
    while unfinished := [order for order, count in sent.items() if count < 3]:
        wave = []
        for order in choices.sample(unfinished, min(WAVE, len(unfinished))):
            sent[order] += 1
            # A third of the messages come with a repetition of themselves or of an earlier one.
            for number in [sent[order], *([choices.randint(1, sent[order])] if choices.random() < 1 / 3 else [])]:
                message = {"name": "paid & sent", "key": str(number)} | ({"id": ids[order]} if order % 2 else {})
                wave.append(t.call("send", uniqueKey=str(order), message=message) | {"payload": number})
        producer.submit(wave)
        calls, waves = calls + len(wave), waves + 1
        if waves in (3, 6, 9, 12):
            for worker in workers:
                worker.kill()
            workers.append(t.worker(concurrency=10, lease_ms=2 * SHORT_LEASE_MS))
            workers[-1].await_event("received")
        if waves == 9:
            with _killing:
                t.cluster.make_first_node_leader()
                t.cluster.kill_first_node()
                t.cluster.restart_first_node()
        expect("the failed calls", [each for each in producer.await_events(calls, "result") if each["outcome"] != "enqueued"], [])
    until("no job waits although its message exists", lambda: t.count(t.queue, "succeeded") == ORDERS)
    workers[-1].stop()
    for job_id in ids:
        expect(f"the messages that job {job_id} received", received(workers, job_id), [[0, 1], [1, 2], [2, 3]])
        expect(f"the messages of job {job_id}", len(stored(t, job_id)), 3)
    return f"{ORDERS} orders, {calls} sends, {len(workers) - 1} workers killed"


SCENARIOS = [
    messages_arrive_early_or_late,
    message_after_a_timeout_goes_to_the_next_receive,
    message_after_the_deadline_wins,
    retried_job_keeps_its_positions,
    reschedule_keeps_unread_messages,
    repeated_send_does_not_reach_the_next_holder,
    receive_is_postponed_if_messages_are_unreadable,
]
