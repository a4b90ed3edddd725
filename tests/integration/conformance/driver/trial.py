"""One scenario in one language, with its own queues, token, programs and proxies."""

import itertools
import json
import uuid
from datetime import datetime

from processes import Producer, Program
from proxy import Proxy
from waiting import expect, until

HOUR_MS = 3_600_000

# A scenario that does not test expiry uses leases and grace periods that outlast it. Jobs that fail are retried after an hour.
# A job that a client loses, or an attempt that it wastes, therefore cannot be hidden by a second delivery.
LONG_MS = HOUR_MS
SHORT_LEASE_MS = 2000


def milliseconds(timestamp):
    return round(datetime.fromisoformat(timestamp).timestamp() * 1000)


class Trial:
    def __init__(self, language, scenario, command, cluster, directory, ports):
        self.cluster = cluster
        self.language = language
        self._name = f"{language}.{scenario}"
        self.command = command
        self._directory = directory / self._name
        self._directory.mkdir()
        self._ports = ports
        self._programs = []
        self._proxies = []
        self._jobs = []
        self._numbers = itertools.count()
        self.queue = self.new_queue("jobs", shard=0)
        self.token = self.new_token()

    def new_queue(self, name, shard):
        queue = self.cluster.name_in_shard(f"{self._name}.{name}", shard)
        self.cluster.call("PUT", f"/v1/queues/{queue}", {"defaults": {"retry": {"backoff": "fixed", "baseMs": HOUR_MS}}})
        return queue

    def new_token(self, roles=("enqueue", "work")):
        """Returns the name and secret of a token that has only these roles, and only in this trial's queues."""
        token = {"name": uuid.uuid4().hex, "roles": roles, "queues": [f"{self._name}.*"]}
        return token["name"], self.cluster.call("POST", "/v1/tokens", token)["token"]

    def proxy(self, node=-1):
        self._proxies.append(Proxy(next(self._ports), self.cluster.ports[node]))
        return self._proxies[-1]

    def worker(
        self, *, queues=None, types=("task",), concurrency=1, lease_ms=LONG_MS, grace_ms=LONG_MS, options=None, **connection
    ):
        arguments = ["work", ",".join(queues or [self.queue]), ",".join(types), concurrency, lease_ms, grace_ms]
        return self._start(Program, arguments + ([json.dumps(options)] if options else []), **connection)

    def observed_worker(self, **options):
        """Returns a worker, and the proxy through which it sends all requests."""
        proxy = self.proxy().open()
        return self.worker(servers=[proxy.url], **options), proxy

    @property
    def batches_enqueues(self):
        """Python's synchronous client sends one request for each call."""
        return self.language != "python-threads"

    def producer(self, *, retry_ms=LONG_MS, **connection):
        return self._start(Producer, ["produce", retry_ms], **connection)

    def _start(self, kind, arguments, servers=None, token=None):
        log_path = self._directory / f"{len(self._programs) + 1}-{arguments[0]}.log"
        _, secret = token or self.token
        self._programs.append(kind([*self.command, *map(str, arguments)], servers or self.cluster.urls, secret, log_path))
        return self._programs[-1]

    def call(self, name, payload=None, **options):
        """Returns the description of an enqueue call for a producer."""
        return {"name": name, "queue": self.queue, "payload": {"name": name} | (payload or {})} | options

    def job(self, *, job_type="task", gated=False, options=None, **payload):
        """Returns the description of a job. The handler of a gated job runs until `open_gate` is called."""
        payload |= {"name": f"job{next(self._numbers)}"} | ({"gate": str(self._directory / "gate")} if gated else {})
        return {"payload": payload} | ({"type": job_type} if job_type else {}) | (options or {})

    def enqueue(self, *, queue=None, **job):
        """Enqueues a job without the client under test, and returns its id."""
        return self.enqueue_all([self.job(**job)], queue)[0]

    def enqueue_all(self, jobs, queue=None):
        """Enqueues the jobs atomically, so that a long poll finds all of them at once."""
        ids = self.cluster.enqueue(queue or self.queue, jobs)
        self._jobs += ids
        return ids

    def run_all(self, jobs):
        """Enqueues the jobs atomically, waits until they have succeeded, and returns their ids."""
        before = self.count(self.queue, "succeeded")
        ids = self.enqueue_all(jobs)
        until("the jobs succeed", lambda: self.count(self.queue, "succeeded") >= before + len(ids))
        return ids

    def warm_up(self, *proxies):
        """Runs fast jobs until the worker behind each proxy waits in a long poll that asks for prefetched jobs."""

        def polls():
            found = [proxy.long_poll() for proxy in proxies]
            return all(found) and found

        def all_prefetch():
            if all(poll.request.get("prefetch") for poll in until("the workers are idle", polls)):
                return True
            self.run_all([self.job() for _ in range(10)])
            return False

        until("workers with fast handlers ask for prefetched jobs", all_prefetch)

    def open_gate(self):
        (self._directory / "gate").touch()

    def await_job(self, job_id, claim, holds):
        return until(claim, lambda: holds(job := self.cluster.job(job_id)) and job)

    def await_state(self, job_id, state):
        return self.await_job(job_id, f"job {job_id} is {state}", lambda job: job["state"] == state)

    def await_outcome(self, job_id, outcome):
        """Waits until the job's latest attempt has this outcome."""
        claim = f"an attempt of job {job_id} ends as {outcome}"
        return self.await_job(job_id, claim, lambda job: self.outcomes(job)[-1:] == [outcome])

    def expect_one_attempt(self, job_id):
        """Waits until the job has succeeded, and checks that it did so in its first attempt."""
        job = self.await_state(job_id, "succeeded")
        expect("the attempts that the job used", job["attempt"], 1)
        return job

    def expect_released(self, job_id):
        job = self.cluster.job(job_id)
        found = job["state"], job["attempt"], self.outcomes(job)
        expect("the state, used attempts and history", found, ("ready", 0, ["released"]))

    def hand_over(self, job_id, worker):
        """Returns the event with which `worker` starts the job, skipping any backoff or delay that the job waits for."""

        def started():
            if self.cluster.job(job_id)["state"] == "scheduled":
                self.cluster.call("PATCH", f"/v1/jobs/{job_id}", {"delayMs": 0}, allow=[409])
            return worker.events("started", id=job_id)

        return until("another worker starts the job", started)[0]

    def delete_finished(self, queue):
        self._jobs.clear()
        operation = self.cluster.call("POST", "/v1/jobs/bulk", {"filter": {"queue": queue}, "action": "delete"})["operation"]
        until("the jobs are deleted", lambda: self.cluster.call("GET", f"/v1/operations/{operation}")["state"] == "done")

    def count(self, queue, state):
        return self.cluster.call("GET", f"/v1/queues/{queue}")["counts"][state]

    def names(self, queue):
        """Returns the sorted `name` fields of the payloads in the queue."""
        return sorted(job["payload"]["name"] for job in self.cluster.jobs(queue))

    @staticmethod
    def outcomes(job):
        return [attempt["outcome"] for attempt in job.get("attempts", [])]

    def diagnostics(self):
        lines = [json.dumps(self.cluster.job(job_id)) for job_id in self._jobs[-10:]]
        for program in self._programs:
            lines += [f"{program.log_path}:", *program.log_path.read_text().splitlines()[-10:]]
        return lines

    def close(self):
        for program in self._programs:
            program.kill()
        for proxy in self._proxies:
            proxy.close()
