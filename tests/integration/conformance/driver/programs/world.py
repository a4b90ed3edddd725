"""Everything outside a handler program: it responds to the program's requests, records them, and interrupts the program."""

import signal
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field

from waiting import until

from . import model

STOP, FAILURE, LOST_LEASE = INTERRUPTIONS = "a stop", "a failure", "a lost lease"

# Jobs that wait for a stop keep their slots.
CONCURRENCY = 256
MAX_ATTEMPTS = 5

_COMPLETIONS = {"approve": {"result": "yes"}, "reject": {"error": "no"}}


@dataclass
class Execution:
    """One job that runs a program, and is interrupted when it first reaches `position`. `asks` has its events by label."""

    body: list
    interruption: str | None = None
    position: str | None = None
    respond: Callable[[str], dict] = model.respond
    id: str | None = None
    interrupted_fence: int | None = None
    asks: dict = field(default_factory=lambda: defaultdict(list))


class World:
    def __init__(self, trial):
        self.follow_ups = trial.new_queue("then", shard=0)
        self._trial = trial
        self._executions = {}
        self._parked = []
        self._tokens = {}
        self._lock = threading.Lock()
        self._proxy = trial.proxy().open()
        self._proxy.after = self._record_tokens
        self._start_worker()

    def start(self, *executions):
        options = {"type": "program", "maxAttempts": MAX_ATTEMPTS, "retry": {"backoff": "fixed", "baseMs": 1}}
        jobs = [options | {"payload": {"body": each.body, "followUps": self.follow_ups}} for each in executions]
        with self._lock:
            for execution, job_id in zip(executions, self._trial.enqueue_all(jobs), strict=True):
                execution.id = job_id
                self._executions[job_id] = execution

    def run(self, *executions):
        """Returns the finished jobs. A single restart of the worker interrupts all executions that ask for a stop."""
        self.start(*executions)
        jobs = [self._await_end(each, or_parked=True) for each in executions]
        if self._parked:
            self._restart_worker()
        return [job or self._await_end(each) for job, each in zip(jobs, executions, strict=True)]

    def clear(self):
        """Deletes the finished jobs, so that a long run needs constant memory."""
        for queue in self._trial.queue, self.follow_ups:
            self._trial.delete_finished(queue)
        for records in self._executions, self._tokens, self._proxy.requests, self._proxy.exchanges:
            records.clear()

    def _await_end(self, execution, *, or_parked=False):
        def ended():
            if or_parked and execution.interruption == STOP and execution.interrupted_fence:
                return [None]
            job = self._trial.cluster.job(execution.id)
            return job["state"] in ("succeeded", "dead") and [job]

        return until(f"job {execution.id} ends (interrupted by {execution.interruption} at {execution.position})", ended)[0]

    def _start_worker(self):
        with self._lock:
            self._worker = self._trial.worker(servers=[self._proxy.url], types=["program", "child"], concurrency=CONCURRENCY)
            self._worker.on_event = self._on_event

    def _restart_worker(self):
        self._worker.signal(signal.SIGTERM)
        time.sleep(1)  # A worker that is slower to notice the signal stops at a later position, which must be correct too.
        with self._lock:
            while self._parked:
                self._worker.send(self._parked.pop())
        self._worker.await_exit()
        self._start_worker()

    def _record_tokens(self, exchange):
        if exchange.granted:
            self._tokens |= {job["id"]: job["lease"]["token"] for job in exchange.response["jobs"]}

    def _on_event(self, event):
        if event["event"] != "ask":
            return
        with self._lock:
            execution, label, ticket = self._executions[event["id"]], event["label"], {"ticket": event["ticket"]}
            interruption = None
            if label == execution.position and not execution.interrupted_fence:
                interruption = execution.interruption
            if interruption == FAILURE:
                self._worker.send(ticket | {"error": "crash"})
            elif interruption == STOP:
                self._parked.append(ticket | self._perform(execution, event))
            else:
                if interruption == LOST_LEASE:  # The handler continues, but the cluster stores nothing more, as after a crash.
                    release = {"token": self._tokens[execution.id], "delayMs": 500}
                    self._trial.cluster.call("POST", "/v1/leases/release", {"releases": [release]})
                self._worker.send(ticket | self._perform(execution, event))
            if interruption:
                execution.interrupted_fence = event["fence"]

    def _perform(self, execution, event):
        label = event["label"]
        execution.asks[label].append(event)
        if completion := _COMPLETIONS.get(model.kind_of(label)):
            self._trial.cluster.call("POST", f"/v1/jobs/{event['argument']}/complete", completion)
        return execution.respond(label)
