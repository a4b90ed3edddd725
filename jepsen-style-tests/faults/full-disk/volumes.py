"""Fills real file systems under a node with default settings. Usage: volumes.py PROGRAM [unittest arguments]

Needs root, loop devices, e2fsprogs, xfsprogs and btrfs-progs. Run it with `unshare --mount`, so that no mount outlives it.
"""

import errno
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

MIB = 1 << 20
LARGE = "x" * 500_000
PROGRAM = sys.argv.pop(1)


def run(*command):
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def free_ports():
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        return first.getsockname()[1], second.getsockname()[1]


class Volumes(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.volume = self.scratch / "volume"
        self.log = self.scratch / "node.log"
        self.port, self.peer_port = free_ports()

    def mount(self, file_system, size_mib):
        self.volume.mkdir()
        if file_system == "tmpfs":
            run("mount", "-t", "tmpfs", "-o", f"size={size_mib}m", "tmpfs", self.volume)
        else:
            image = self.scratch / "image"
            run("truncate", "-s", f"{size_mib}M", image)
            run(f"mkfs.{file_system}", "-q", image)
            run("mount", "-o", "loop", image, self.volume)
        self.addCleanup(run, "umount", self.volume)

    def launch(self, *settings):
        addresses = [f"Http=http://127.0.0.1:{self.port}", f"Peer=127.0.0.1:{self.peer_port}"]
        settings += ("ClusterId=full", "NodeId=1", f"DataDirectory={self.volume}/data", *addresses)
        settings += tuple(f"Members:0:{each}" for each in ["Id=1", *addresses])
        with self.log.open("w") as log:
            self.node = subprocess.Popen(
                [PROGRAM, "serve", *(f"--RaftQueue:{each}" for each in settings)], stdout=log, stderr=log
            )
        self.addCleanup(self.node.wait)
        self.addCleanup(self.node.kill)

    def start(self, *settings):
        self.launch(*settings)
        self.until("the node listens", lambda: "Listening" in self.log.read_text())
        self.accepted("GET", "/v1/queues")

    def stop(self):
        self.node.terminate()
        self.assertEqual(0, self.node.wait(60), self.log.read_text())

    def until(self, what, condition):
        deadline = time.monotonic() + 60
        while not (result := condition()):
            if self.node.poll() is not None or time.monotonic() > deadline:
                self.fail(f"expected that {what}\n{self.log.read_text()[-2000:]}")
            time.sleep(0.1)
        return result

    def call(self, method, path, body=None):
        """Returns the response, or None if the node asks for a retry."""
        data = None if body is None else json.dumps(body).encode()
        url = f"http://127.0.0.1:{self.port}{path}"
        request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return {"status": response.status, **json.loads(response.read() or "{}")}
        except urllib.error.HTTPError as error:
            with error:
                self.assertIn(error.code, (503, 504), error.read())
            return None

    def accepted(self, method, path, body=None):
        return self.until(f"{method} {path} is accepted", lambda: self.call(method, path, body))

    def count(self, state):
        return self.accepted("GET", "/v1/queues/q")["counts"][state]

    def enqueue(self, jobs):
        self.accepted("POST", "/v1/queues/q/jobs", {"jobs": [{"payload": 1}] * jobs})

    def enqueue_until_rejected(self):
        while self.call("POST", "/v1/queues/q/jobs", {"payload": LARGE}):
            pass

    def finish_jobs(self, send):
        """Stores large results until no job is left, or `send` returns None for a lease request."""
        while (leased := send("POST", "/v1/leases", {"queues": ["q"], "maxJobs": 10, "leaseMs": 600_000})) and leased["jobs"]:
            for job in leased["jobs"]:
                self.accepted("POST", "/v1/leases/ack", {"acks": [{"token": job["lease"]["token"], "result": LARGE}]})

    def finish_jobs_until_rejected(self):
        for _ in range(3):
            self.finish_jobs(self.call)
            time.sleep(1)  # A checkpoint can make room for more.

    def fill_with_another_file(self):
        with (self.volume / "filler").open("wb", buffering=0) as filler:
            for size in MIB, 4096, 4096:
                with self.assertRaises(OSError) as full:
                    while True:
                        filler.write(bytes(size))
                self.assertEqual(errno.ENOSPC, full.exception.errno)
                os.fsync(filler.fileno())

    def assert_remedies_work(self):
        self.accepted("PUT", "/v1/queues/q", {"maxJobs": 1})  # The purge would remove a queue without settings.
        self.accepted("POST", "/v1/queues/q/purge", {})
        self.accepted("DELETE", "/v1/queues/q?force=true")
        self.accepted("POST", "/v1/queues/other/jobs", {"payload": LARGE})
        self.assertTrue(self.accepted("POST", "/v1/leases", {"queues": ["other"]})["jobs"])

    def test_a_backlog_finishes_with_results_as_large_as_its_payloads(self):
        self.mount("ext4", 1536)
        self.start()
        self.enqueue_until_rejected()
        self.assertGreater(self.count("ready"), 200)
        self.finish_jobs(self.accepted)
        self.assertEqual(0, self.count("ready"))
        self.assert_remedies_work()

    def results_fill_the_disk(self, *settings):
        self.mount("tmpfs", 600)
        self.start(*settings)
        self.enqueue(1000)
        self.finish_jobs_until_rejected()
        self.assertGreater(self.count("ready"), 0)
        self.assertLess(self.count("ready"), 990)
        self.assert_remedies_work()

    def test_results_fill_the_disk(self):
        self.results_fill_the_disk()

    def test_results_fill_the_disk_and_the_memory(self):
        self.results_fill_the_disk("MemoryBudgetMiB=64")

    def test_a_backlog_fills_a_volume_that_other_files_share(self):
        self.mount("ext4", 8192)
        run("fallocate", "--length", str(shutil.disk_usage(self.volume).free - 700 * MIB), self.volume / "other")
        self.start("MemoryBudgetMiB=64")
        for _ in range(3):
            self.enqueue_until_rejected()
            time.sleep(1)
        self.finish_jobs_until_rejected()
        self.assert_remedies_work()

    def test_resume_states_leave_room_after_another_file_fills_a_new_volume(self):
        self.mount("tmpfs", 520)
        self.start()
        for _ in range(40):
            self.accepted("POST", "/v1/queues/q/jobs", {"payload": LARGE})
        self.until("the reserve exists", lambda: shutil.disk_usage(self.volume).used >= (256 + 16) * MIB)
        self.fill_with_another_file()
        jobs = self.accepted("POST", "/v1/leases", {"queues": ["q"], "maxJobs": 10, "leaseMs": 600_000})["jobs"]
        for job in jobs * 80:
            extend = {"token": job["lease"]["token"], "leaseMs": 600_000, "resumeState": LARGE}
            if not self.call("POST", "/v1/leases/extend", {"extends": [extend]}):
                break
        self.accepted("POST", "/v1/leases/ack", {"acks": [{"token": job["lease"]["token"]} for job in jobs]})
        self.accepted("DELETE", "/v1/queues/q?force=true")
        self.accepted("POST", "/v1/queues/other/jobs", {"payload": 1})

    def test_the_limit_follows_an_enlarged_volume(self):
        self.mount("tmpfs", 1024)
        self.start()
        self.enqueue_until_rejected()
        self.assertAlmostEqual(64, self.count("ready") * len(LARGE) / MIB, delta=8)
        run("mount", "-o", "remount,size=2g", self.volume)
        self.enqueue(1)

    def test_an_explicit_limit_that_cannot_fit_is_reported(self):
        self.mount("tmpfs", 2224)
        for limit_mib, warns in (200, False), (201, True):
            self.start("Shards=2", f"MaxStateMiB={limit_mib}")
            self.stop()
            self.assertEqual(warns, "has room for only 200" in self.log.read_text())

    def test_the_reserve_holds_on_btrfs(self):
        self.mount("btrfs", 768)
        self.start()
        self.enqueue(6)
        self.until("the reserve exists", lambda: sum(file.stat().st_size for file in self.volume.glob("data/wal/*")) >= 256 * MIB)
        self.fill_with_another_file()
        self.finish_jobs(self.accepted)
        self.stop()
        self.start()
        self.assertEqual(6, self.count("succeeded"))

    def test_a_node_that_shares_its_blocks_with_a_copy_asks_for_a_restart(self):
        self.mount("xfs", 512)
        self.start()
        self.enqueue(10)
        self.stop()
        run("cp", "-a", "--reflink=always", self.volume / "data", self.volume / "copy")
        self.fill_with_another_file()
        self.launch()
        self.assertEqual(1, self.node.wait(60), self.log.read_text())
        self.assertIn("No space left on device", self.log.read_text())
        (self.volume / "filler").unlink()
        run("sync", "--file-system", self.volume)
        self.start()
        self.assertEqual(10, self.count("ready"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
