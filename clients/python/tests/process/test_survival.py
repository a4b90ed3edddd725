"""The worker command survives handlers that block, hold the interpreter lock, crash or leak."""

import asyncio
import os
import signal

import raftqueue
from tests.process.test_command import CommandCase
from tests.support import api, until

AT_ONCE = raftqueue.Backoff("fixed", base=0.01)

APPLICATION = """
import ctypes, os, pathlib, subprocess, time, raftqueue
worker = raftqueue.Worker(os.environ["QUEUE"], %s)
worker.handler("healthy")(lambda job: os.getpid())
worker.handler("crash")(lambda job: os._exit(3))
leaked = []

@worker.handler("block")
def block(job):
    time.sleep(3600)

@worker.handler("lock")
def hold_the_lock(job):
    ctypes.PyDLL(None).system(b"echo locked; sleep 3600")  # PyDLL does not release the interpreter lock.

@worker.handler("convert")
def convert(job):
    subprocess.run("echo converting; sleep 3600", shell=True)

@worker.handler("leak")
def leak(job):
    leaked.append(b"x" * (150 << 20))
    return os.getpid()

@worker.handler("hold")
def hold(job):
    while not pathlib.Path("finish").exists():
        time.sleep(0.02)
    return os.getpid()

@worker.handler("neighbor")
def neighbor(job):
    time.sleep(0.2 if job.failures >= 2 else 3600)
"""

SHORT_SILENCE = "raftqueue._process.watchdog.MIN_SILENCE_SECONDS = 3\n"
SHORT_EXIT = "raftqueue._process.watchdog.EXIT_TIMEOUT_SECONDS = 0.01\n"
SOON_STUCK = "raftqueue._leasing.stuck_watch.STUCK_SECONDS = 0.1\n"
NEVER_STUCK = "raftqueue._leasing.stuck_watch.STUCK_SECONDS = 3600\n"


class SurvivalTests(CommandCase):
    async def start_worker(self, settings, *options, patch=""):
        await self.start_python(APPLICATION % settings + patch, "-m", "raftqueue", "worker", "app:worker", *options)

    async def stop_worker(self):
        self.process.terminate()
        return await self.ends_with(0)

    async def test_healthy_jobs_finish_beside_every_kind_of_bad_one(self):
        await self.start_worker("lease=3", patch=SHORT_SILENCE)
        healthy, bad = [], []
        for kinds, signs in [
            (["block", "convert"], [b"converting", b"is stuck", b"was replaced"]),
            (["lock"], [b"in hold_the_lock"]),
            (["crash"], [b"exited with code 3"]),
        ]:
            bad += [await self.enqueue(type=kind, timeout=3, max_attempts=1) for kind in kinds]
            healthy += await self.enqueue_all(range(50 * len(kinds)), type="healthy", retry=AT_ONCE)
            for sign in signs:
                await self.prints(sign)
        await asyncio.gather(*map(self.death, bad))
        await until(lambda: len(api("GET", f"jobs?queue={self.queue}&state=succeeded&limit=1000")["jobs"]) == len(healthy))
        await self.stop_worker()

    async def test_a_crash_does_not_take_the_last_attempts_of_its_neighbors(self):
        options = {"max_attempts": 3, "retry": AT_ONCE}
        crasher = await self.enqueue(type="crash", **options)
        neighbors = await self.enqueue_all(range(5), type="neighbor", **options)
        for _ in range(2):  # These leases expire together, as those of a crashed process do.
            api("POST", "leases", {"queues": [self.queue], "maxJobs": 6, "leaseMs": 100})
            await until(lambda: len(api("GET", f"jobs?queue={self.queue}&state=ready")["jobs"]) == 6)
        await self.start_worker("lease=5", "--processes", "1")
        await self.death(crasher)
        for job_id in neighbors:
            await self.job_where(job_id, lambda job: job["state"] == "succeeded")

    async def test_a_draining_process_is_replaced_at_once_and_finishes_its_long_job(self):
        long_job = await self.enqueue(type="hold")
        await self.enqueue(type="block", timeout=2, max_attempts=1)
        await self.start_worker("lease=600, grace_period=0, concurrency=2", patch=SOON_STUCK)
        replacement = await self.result(await self.enqueue(type="healthy"))
        (self.directory / "finish").touch()
        self.assertNotEqual(replacement, await self.result(long_job))
        await self.prints(b"was replaced")

    async def test_a_lone_job_is_killed_at_its_timeout(self):
        job_id = await self.enqueue(type="convert", timeout=3, max_attempts=1)
        await self.start_worker("lease=600, concurrency=1", patch=NEVER_STUCK)
        await self.result(await self.enqueue(type="healthy"))
        self.assertIn(f"job {job_id} exceeded its timeout".encode(), await self.stop_worker())

    async def test_a_frozen_process_is_replaced(self):
        await self.start_worker("lease=2", patch=SHORT_SILENCE)
        os.kill(await self.result(await self.enqueue(type="healthy")), signal.SIGSTOP)
        await self.prints(b"did not respond")
        await self.result(await self.enqueue(type="healthy"))

    async def test_the_interpreter_lock_does_not_prevent_a_shutdown(self):
        await self.enqueue(type="lock")
        await self.start_worker("lease=600, grace_period=0", "--processes", "1", patch=SHORT_EXIT)
        await self.prints(b"locked")
        self.process.terminate()
        self.assertIn(b"after its grace period", await self.ends_with(1))

    async def test_nothing_outlives_a_killed_supervisor(self):
        await self.enqueue(type="lock")
        await self.start_worker("lease=2", "--processes", "1", patch=SHORT_SILENCE)
        await self.prints(b"locked")
        self.process.kill()
        await self.ends_with(-signal.SIGKILL)

    async def test_a_process_is_recycled_after_its_jobs_or_above_its_memory(self):
        ids = [await self.enqueue(type=kind, max_attempts=1) for kind in ("healthy", "healthy", "leak", "healthy")]
        await self.start_worker("concurrency=1", "--max-jobs-per-process", "2", "--max-memory-mib", "140")
        processes = [await self.result(job_id) for job_id in ids]
        self.assertEqual([0, 0, 2, 3], [processes.index(each) for each in processes])
        await self.stop_worker()

    async def test_crashes_of_jobs_do_not_delay_the_restarts(self):
        await self.enqueue_all(range(3), type="crash")
        await self.start_worker("lease=600, concurrency=1", "--processes", "1")
        await self.result(await self.enqueue(type="healthy"))
        self.assertEqual(3, (await self.stop_worker()).count(b"Restarting it in 0.25 seconds"))

    async def test_zero_processes_run_the_worker_without_a_supervisor(self):
        await self.start_worker("", "--processes", "0")
        self.assertEqual(self.process.pid, await self.result(await self.enqueue(type="healthy")))
