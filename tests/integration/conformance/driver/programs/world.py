"""Everything outside a handler program: it responds to the program's requests, records them, and interrupts the program."""

import contextlib
import signal
import threading
import time

from waiting import TIMEOUT_SECONDS, until

from .execution import FAILURE, LOST_LEASE, STOP
from .responses import MAX_ATTEMPTS, kind_of

# Jobs that wait for a stop keep their slots.
CONCURRENCY = 256

_COMPLETIONS = {"approve": {"result": "yes"}, "reject": {"error": "no"}}


class World:
    def __init__(self, trial, max_attempts=MAX_ATTEMPTS):
        self.follow_ups = trial.new_queue("then", shard=0)
        self._trial = trial
        self._max_attempts = max_attempts
        self._executions = {}
        self._parked = []
        self._tokens = {}
        self._lock = threading.Lock()
        self._proxy = trial.proxy().open()
        self._proxy.after = self._record_tokens
        self._start_worker()

    def start(self, *executions):
        options = {"type": "program", "maxAttempts": self._max_attempts, "retry": {"backoff": "fixed", "baseMs": 1}}
        jobs = [options | {"payload": {"body": each.body, "followUps": self.follow_ups}} for each in executions]
        with self._lock:
            for execution, job_id in zip(executions, self._trial.enqueue_all(jobs), strict=True):
                execution.id = job_id
                self._executions[job_id] = execution

    def run(self, *executions):
        """Returns the finished jobs. A single restart of the worker interrupts all executions that ask for a stop."""
        self.start(*executions)
        jobs = [self._await_end(each, or_parked=True) for each in executions]
        if not all(jobs):
            self._restart_worker()
        return [job or self._await_end(each) for job, each in zip(jobs, executions, strict=True)]

    def switch_until_restart(self, command):
        """Replaces the worker with another program, whose stopped jobs the trial's own program resumes."""
        until("the worker has started, and so handles signals", self._proxy.long_poll)
        own, self._trial.command = self._trial.command, command
        self._restart_worker()
        self._trial.command = own

    def retry(self, execution):
        """Retries a dead job as an operator would, and returns it when it has finished again."""
        self._trial.cluster.call("POST", f"/v1/jobs/{execution.id}/retry", {})
        return self._await_end(execution)

    def worker_log(self):
        return self._worker.log_path.read_text()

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

        # All executions of a program share one worker, so the first one ends only when most of the others' work is done.
        claim = f"job {execution.id} ends (interrupted by {execution.interruption} at {execution.position})"
        return until(claim, ended, timeout_seconds=5 * TIMEOUT_SECONDS)[0]

    def _start_worker(self):
        with self._lock:
            self._worker = self._trial.worker(servers=[self._proxy.url], types=["program", "child"], concurrency=CONCURRENCY)
            self._worker.on_event = self._on_event

    def _restart_worker(self):
        self._worker.signal(signal.SIGTERM)
        time.sleep(1)  # A worker that is slower to notice the signal stops at a later position, which must be correct too.
        with self._lock:
            while self._parked:
                with contextlib.suppress(BrokenPipeError):  # The worker need not wait for a request outside steps.
                    self._worker.send(self._parked.pop())
        self._worker.await_exit()
        # Old events lengthen Python's garbage collections, and a replay that waits too long can change a race's winner.
        self._worker.forget_events()
        self._start_worker()

    def _record_tokens(self, exchange):
        if exchange.granted:
            # A branch can outlive its failed run, and its interruption must not end the next run's lease.
            self._tokens |= {(job["id"], job["lease"]["fence"]): job["lease"]["token"] for job in exchange.response["jobs"]}

    def _on_event(self, event):
        if event["event"] != "ask":
            return
        with self._lock:
            execution, label = self._executions[event["id"]], event["label"]
            interruption = None
            if label == execution.position and not execution.interrupted_fence:
                interruption, execution.interrupted_fence = execution.interruption, event["fence"]
            if interruption == LOST_LEASE:  # The handler continues, but the cluster stores nothing more, as after a crash.
                release = {"token": self._tokens[execution.id, event["fence"]], "delayMs": 500}
                self._trial.cluster.call("POST", "/v1/leases/release", {"releases": [release]})
            if interruption != FAILURE and (completion := _COMPLETIONS.get(kind_of(label))):
                self._trial.cluster.call("POST", f"/v1/jobs/{event['argument']}/complete", completion)
            for response in execution.on_ask(event, {"error": "Crash"} if interruption == FAILURE else None):
                if interruption == STOP:
                    self._parked.append(response)
                else:
                    self._worker.send(response)
