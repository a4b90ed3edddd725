#!/usr/bin/env python3
"""Runs a job on three nodes, kills them all, and checks that the data survives. Works on Linux, macOS and Windows.

Usage: run.py [PATH], where PATH is a release archive or a directory with the executable, and defaults to RAFTQUEUE_PUBLISHED.
Ends with "N passed, N failed".
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import traceback
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.request import urlopen

TIMEOUT_SECONDS = 120
PAYLOAD = {"to": "Zoë"}


class Cluster:
    def __init__(self, program, directory):
        self.program = program
        self.directory = directory
        with ExitStack() as stack:
            ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(6)]
        self.urls = [f"http://127.0.0.1:{port}" for port in ports[:3]]
        self.peers = [f"127.0.0.1:{port}" for port in ports[3:]]

    def run(self, *arguments):
        environment = os.environ | {"RAFTQUEUE_SERVER": ",".join(self.urls)}
        return subprocess.check_output([self.program, *arguments], env=environment, timeout=TIMEOUT_SECONDS)

    def get(self, path):
        with urlopen(self.urls[0] + path, timeout=TIMEOUT_SECONDS) as response:
            return response.read()

    @contextmanager
    def running(self):
        with ExitStack() as stack:
            nodes = []
            for index in range(3):
                nodes.append(stack.enter_context(self.start(index)))
                stack.callback(nodes[-1].kill)
            deadline = time.monotonic() + TIMEOUT_SECONDS
            for url in self.urls:
                while subprocess.run([self.program, "health", url], capture_output=True, timeout=TIMEOUT_SECONDS).returncode:
                    if time.monotonic() > deadline or any(node.poll() is not None for node in nodes):
                        raise RuntimeError(f"{url} did not become ready")
                    time.sleep(0.2)
            yield

    def start(self, index):
        settings = {
            "ClusterId": "smoke",
            "NodeId": index + 1,
            "DataDirectory": str(self.directory / f"data{index + 1}"),
            "Http": self.urls[index],
            "Peer": self.peers[index],
            "Members": [{"Id": i + 1, "Peer": self.peers[i], "Http": self.urls[i]} for i in range(3)],
        }
        config = self.directory / f"node{index + 1}.json"
        config.write_text(json.dumps({"RaftQueue": settings}))
        with config.with_suffix(".log").open("ab") as log:
            return subprocess.Popen([self.program, "serve", "--config", config], stdout=log, stderr=log)


def checks(source, directory):
    """Yields the name of each check after it has passed."""
    if source.is_file():
        shutil.unpack_archive(source, directory)
        [source] = directory.iterdir()
    cluster = Cluster(source / ("raftqueue.exe" if os.name == "nt" else "raftqueue"), directory)
    with cluster.running():
        assert b"<html" in cluster.get("/")
        yield "three nodes start and serve the dashboard"
        job_id = json.loads(cluster.run("enqueue", "mail", json.dumps(PAYLOAD), "--json"))["id"]
        cluster.run("work", "mail", "--once", "--", sys.executable, "-c", "print(input())")
        yield "a command handles a job"
        cluster.run("schedules", "set", "daily", "--queue", "reports", "--cron", "0 5 * * *", "--time-zone", "Europe/Berlin")
        yield "a schedule accepts an IANA time zone"
    with cluster.running():
        job = json.loads(cluster.get(f"/v1/jobs/{job_id}"))
        assert (job["state"], job["result"]) == ("succeeded", PAYLOAD), job
        yield "the job's result survives a crash of all nodes"
        cluster.run("backup", directory / "backup.rq")
        cluster.run("check", directory / "backup.rq")
        yield "a backup is valid"


def main():
    source = Path(sys.argv[1] if len(sys.argv) > 1 else os.environ["RAFTQUEUE_PUBLISHED"]).resolve()
    passed = failed = 0
    with tempfile.TemporaryDirectory() as directory:
        try:
            for name in checks(source, Path(directory)):
                print(f"ok      {name}", flush=True)
                passed += 1
        except Exception:
            failed = 1
            print(f"FAILED  {traceback.format_exc()}", flush=True)
            for log in sorted(Path(directory).glob("*.log")):
                sys.stdout.buffer.write(log.read_bytes())
    print(f"{passed} passed, {failed} failed")
    return failed


if __name__ == "__main__":
    sys.exit(main())
