"""A three-node cluster with two shards and tokens, and the driver's own access to its HTTP API."""

import functools
import http.client
import itertools
import json
import os
import secrets
import signal
import subprocess
import time
import uuid

from processes import spawn
from waiting import Failure, expect, until

SHARDS = 2


class Cluster:
    """Uses six ports, starting at `port`. The driver talks to the last node, which is never killed."""

    def __init__(self, executable, directory, port, *, with_tokens=True):
        self.ports = [port, port + 1, port + 2]
        self.urls = [f"http://127.0.0.1:{port}" for port in self.ports]
        self._executable = executable
        self._admin_token = secrets.token_hex(16) if with_tokens else None
        members = [{"Id": i + 1, "Http": url, "Peer": f"127.0.0.1:{port + 3 + i}"} for i, url in enumerate(self.urls)]
        self._starts = [functools.partial(self._start, executable, directory, member, members) for member in members]
        self._nodes = [start() for start in self._starts]
        until("the cluster is ready", self._is_ready)

    def _start(self, executable, directory, member, members):
        name = f"node{member['Id']}"
        settings = {
            "ClusterId": "conformance",
            "NodeId": member["Id"],
            "DataDirectory": str(directory / name),
            "Http": member["Http"],
            "Peer": member["Peer"],
            "Members": members,
            "Shards": SHARDS,
            **({"AdminToken": self._admin_token} if self._admin_token else {}),
            # A stopping worker waits only briefly for the cluster. These settings keep a busy processor or a slow disk from
            # causing an outage that no scenario asked for.
            "ElectionTimeoutMs": 2000,
            "Durability": "quorum-memory",
        }
        config = directory / f"{name}.json"
        config.write_text(json.dumps({"RaftQueue": settings}))
        with open(directory / f"{name}.log", "a") as log:
            return spawn([executable, "serve", "--config", config], stdout=log, stderr=log)

    def _is_ready(self):
        expect("the exit codes of the nodes", [node.poll() for node in self._nodes], [None] * 3)
        try:
            return all(self._send(port, "GET", "/healthz/ready")[0].status == 200 for port in self.ports)
        except ConnectionError:
            return False

    def _send(self, port, method, path, body=None, key=None):
        headers = {"Content-Type": "application/json"}
        if self._admin_token:
            headers["Authorization"] = f"Bearer {self._admin_token}"
        if key:
            headers["Idempotency-Key"] = key
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response, response.read()
        finally:
            connection.close()

    def _exchange(self, method, path, body=None, key=None):
        def answered():
            response, content = self._send(self.ports[-1], method, path, body, key)
            return response.status < 500 and (response, content)

        return until(f"the cluster answers {method} {path}", answered)

    def call(self, method, path, body=None, *, key=None, allow=()):
        """Returns the JSON response, retrying during an election. An error fails the scenario unless its status is allowed."""
        response, content = self._exchange(method, path, body, key)
        if response.status >= 400 and response.status not in allow:
            raise Failure(f"{method} {path} returned {response.status}: {content.decode()}")
        return json.loads(content) if content else None

    def command(self, *arguments):
        """Runs the command line as an administrator, and returns the completed process."""
        environment = os.environ | {"RAFTQUEUE_SERVER": self.urls[-1], "RAFTQUEUE_TOKEN": self._admin_token}
        return subprocess.run([self._executable, *arguments], env=environment, capture_output=True, text=True, check=False)

    def enqueue(self, queue, jobs):
        response = self.call("POST", f"/v1/queues/{queue}/jobs", {"jobs": jobs}, key=uuid.uuid4().hex)
        return [job["id"] for job in response["jobs"]]

    def job(self, job_id):
        return self.call("GET", f"/v1/jobs/{job_id}")

    def jobs(self, queue):
        path = f"/v1/jobs?queue={queue}&limit=1000"
        page = self.call("GET", path)
        jobs = page["jobs"]
        while "next" in page:
            page = self.call("GET", f"{path}&cursor={page['next']}")
            jobs += page["jobs"]
        return jobs

    def name_in_shard(self, prefix, shard):
        """Returns a queue name that starts with the prefix and belongs to the shard."""
        for number in itertools.count():
            response, _ = self._exchange("GET", f"/v1/queues/{prefix}{number}")
            if response.headers["RaftQueue-Index"].startswith(f"{shard}:"):
                return f"{prefix}{number}"

    def make_first_node_leader(self):
        def leads():
            self.call("POST", "/v1/cluster/leader", {"to": 1}, allow=[409])
            return all(shard["leader"] == 1 for shard in self.call("GET", "/v1/cluster")["shards"])

        until("the first node leads all shards", leads)

    def kill_first_node(self):
        """Suspends the node briefly before SIGKILL, so that even a fast client has requests in flight when it dies."""
        self._nodes[0].send_signal(signal.SIGSTOP)
        time.sleep(0.2)
        self._nodes[0].kill()
        self._nodes[0].wait()

    def restart_first_node(self):
        self._nodes[0] = self._starts[0]()
        until("the cluster is ready again", self._is_ready)
