"""Runs one import for each language, and prints "ok" or "FAILED" for each. Use run.sh, which builds the samples first.

The samples have no test hooks. Their requests pass through proxies, which kill the worker as soon as the cluster has confirmed
a new step or wait, before the worker learns of that. The cluster and the proxy are those of the conformance suite.
"""

import errno
import itertools
import os
import re
import signal
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster
from processes import kill_all, spawn
from proxy import DROP, Proxy
from waiting import Failure, expect, require, until

SAMPLES = Path(__file__).resolve().parents[3] / "samples/import"
NUMBERS = range(1, 451)
OFFSETS = list(range(0, len(NUMBERS), 100))
CONTENT = "".join(f"{number}\n" for number in NUMBERS)
MILESTONES = {"step count", "step validate", "wait chunks", "step approval", "step notify", "wait approval", "step publish"}
SHORT_LEASE_MS = 1000
LONG_LEASE_MS = 600_000


def milestones(state):
    return {f"{kind} {name}" for kind in ("step", "wait") for name in (state or {}).get(kind + "s", ())}


def milestones_of_write(item):
    """A patch adds either a section with its entries, or one entry."""
    state = dict(item.get("resumeState") or {})
    for change in item.get("resumePatch", []):
        section, *names = change["path"].split("/")[1:]
        state[section] = [*state.get(section, ()), *(names[:1] or change.get("value", ()))]
    return milestones(state)


class Import:
    """One job, and the series of workers that process it."""

    def __init__(self, language, command, cluster, scratch, ports):
        self.language = self._queue = language
        self._command, self._cluster, self._scratch = command, cluster, scratch
        self._file = scratch / f"{language}.txt"
        self._proxies = [Proxy(next(ports), port) for port in cluster.ports]
        self._lock = threading.Lock()
        self._killed_after = set()
        self._outputs = []
        self._worker = None

    def begin(self):
        self._file.write_text(CONTENT)
        # On a busy machine, short leases also expire without a kill.
        defaults = {"maxAttempts": 1000, "retry": {"backoff": "fixed", "baseMs": 10}}
        self._cluster.call("PATCH", f"/v1/queues/{self._queue}", {"defaults": defaults})
        [self._id] = self._cluster.enqueue(self._queue, [{"type": "import", "payload": {"file": str(self._file)}}])
        for proxy in self._proxies:
            proxy.after = self._kill_if_stored
            proxy.open()
        self.run_until("step count")

    def stop_in_cursor_loop(self):
        """Replaces the file with a named pipe, which holds the step `validate` until the worker has begun to stop."""
        attempt = until("the killed worker's lease expires", lambda: (job := self._job())["state"] == "ready" and job)["attempt"]
        self._file.unlink()
        os.mkfifo(self._file)
        self._start_worker(LONG_LEASE_MS)
        with open(until("the step validate opens the file", self._open_pipe), "w") as pipe:
            self._file.unlink()
            self._file.write_text(CONTENT)
            poll = until("the worker waits for more jobs", self._long_poll)
            self._worker.terminate()
            until("the worker ends its long poll", lambda: self._long_poll() is not poll)
            pipe.write(CONTENT)
        self._await_exit(0)
        job = self._job()
        expect("the state and the attempts after SIGTERM", (job["state"], job["attempt"]), ("ready", attempt))
        expect("the cursors after SIGTERM", job["resumeState"].get("cursors"), {"line": 100})

    def run_until(self, milestone):
        while milestone not in self._killed_after:
            self._start_worker(SHORT_LEASE_MS)
            self._await_exit(-signal.SIGKILL)

    def finish(self):
        self.run_until("wait approval")
        path = f"/v1/jobs?queue={self._queue}-approvals&uniqueKey={self._id}"
        [approval] = self._cluster.call("GET", path)["jobs"]
        expect("the state of the job before its approval", self._job()["state"], "blocked")
        require("the notification has the approval's id", any(approval["id"] in log.read_text() for log, _ in self._outputs))
        self._cluster.call("POST", f"/v1/jobs/{approval['id']}/complete", {"result": {"by": "ada"}})
        self.run_until("step publish")
        self._start_worker(SHORT_LEASE_MS)
        job = until("the job finishes", lambda: (job := self._job())["state"] in ("succeeded", "dead") and job)
        self._worker.terminate()
        self._await_exit(0)

        expect("the result", job.get("result"), {"approved": True, "lines": len(NUMBERS), "total": sum(NUMBERS), "by": "ada"})
        expect("the steps and waits after which a worker was killed", self._killed_after, MILESTONES)
        chunks = [job["payload"]["offset"] for job in self._cluster.jobs(self._queue) if job["type"] == "chunk"]
        expect("the offsets of the chunk jobs", sorted(chunks), OFFSETS)
        printed = {line for log, _ in self._outputs for line in self._work_in(log)}
        steps = {f"step {name}" for name in ("count", "validate", "notify", "publish")}
        expect("the work that was done", printed, steps | {f"validated {offset}" for offset in OFFSETS})

    def diagnostics(self):
        return [line for log, _ in self._outputs[-2:] for line in [f"{log}:", *log.read_text().splitlines()[-15:]]]

    def _job(self):
        return self._cluster.job(self._id)

    def _start_worker(self, lease_ms):
        self._cluster.call("PATCH", f"/v1/queues/{self._queue}", {"defaults": {"leaseMs": lease_ms}})
        state = self._job().get("resumeState", {})
        validated = {f"validated {offset}" for offset in range(0, state.get("cursors", {}).get("line", 0), 100)}
        log_path = self._scratch / f"{self.language}-{len(self._outputs) + 1}.log"
        self._outputs.append((log_path, milestones(state) | validated))
        servers = ",".join(proxy.url for proxy in self._proxies)
        environment = os.environ | {"RAFTQUEUE_SERVER": servers}
        with self._lock, open(log_path, "w") as log:
            for proxy in self._proxies:
                proxy.requests.clear()
            self._worker = spawn([*self._command, self._queue], env=environment, stdout=log, stderr=log)

    def _await_exit(self, code):
        def has_exited():
            has_ended = self._worker.poll() is not None
            log, stored = self._outputs[-1]
            expect("the stored work that ran again", self._work_in(log) & stored, set())
            require("the job is alive", self._job()["state"] != "dead")
            return has_ended

        until("the worker exits", has_exited)
        expect("the worker's exit code", self._worker.returncode, code)

    def _kill_if_stored(self, exchange):
        items = exchange.request.get("extends") or exchange.request.get("releases") or []
        confirmed = {result["token"] for result in exchange.response.get("results", []) if result["status"] == "ok"}
        stored = {name for item in items if item["token"] in confirmed for name in milestones_of_write(item)}
        with self._lock:
            if stored <= self._killed_after:
                return None
            self._killed_after |= stored
            self._worker.kill()
            return DROP

    def _long_poll(self):
        """Returns the worker's latest lease request if it is waiting for jobs."""
        leases = [exchange for proxy in self._proxies for exchange in proxy.requests if exchange.is_lease]
        latest = max(leases, key=lambda exchange: exchange.requested_at, default=None)
        return latest if latest and latest.request.get("waitMs") and latest.response is None else None

    def _open_pipe(self):
        try:
            return os.open(self._file, os.O_WRONLY | os.O_NONBLOCK)
        except OSError as error:
            if error.errno != errno.ENXIO:  # The pipe has no reader yet.
                raise
            return None

    @staticmethod
    def _work_in(log):
        return set(re.findall(r"^(?:step \w+|validated \d+)$", log.read_text(), re.MULTILINE))


def run_all(scratch, port, languages):
    commands = {
        "dotnet": ["dotnet", SAMPLES / "dotnet/app/bin/Release/net11.0/Imports.dll"],
        "python": [sys.executable, SAMPLES / "python/worker.py"],
        "typescript": ["node", scratch / "typescript/worker.mjs"],
    }
    cluster = Cluster(scratch / "bin/raftqueue", scratch, port, with_tokens=False)
    ports = itertools.count(port + 6)
    imports = [Import(language, commands[language], cluster, scratch, ports) for language in languages]

    def passes(each, phase):
        try:
            phase(each)
            return True
        except Exception as error:
            reason = [str(error)] if isinstance(error, Failure) else traceback.format_exc().splitlines()
            print("\n        ".join([f"FAILED  {each.language}", *reason, *each.diagnostics()]), flush=True)
            return False

    def run_phase(phase):
        results = list(ThreadPoolExecutor(len(languages)).map(passes, imports, itertools.repeat(phase)))
        imports[:] = itertools.compress(imports, results)

    def first_half(each):
        each.begin()
        each.stop_in_cursor_loop()
        each.run_until("step validate")

    def second_half(each):
        each.run_until("wait chunks")
        if is_first.acquire(blocking=False):
            cluster.kill_first_node()
        each.finish()

    is_first = threading.Lock()
    run_phase(first_half)
    cluster.make_first_node_leader()
    run_phase(second_half)
    for each in imports:
        print(f"ok      {each.language}: the import finishes, and no stored step runs again")


def main():
    # A shell's background job ignores SIGINT, and the workers would inherit that unless the driver installs a handler.
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, signal.default_int_handler)
    exit_code = 0
    try:
        run_all(Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        exit_code = 1
    kill_all()
    sys.stdout.flush()
    os._exit(exit_code)  # A normal exit would wait for the imports that an interruption left running.


main()
