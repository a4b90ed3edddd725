"""The worker command, and programs that run a worker while they are imported."""

import asyncio
import contextlib
import os
import re
import signal
import tempfile
import tomllib
from pathlib import Path
from subprocess import PIPE, STDOUT

from tests.support import PATIENCE_SECONDS, Case, api, until

APPLICATION = """
import os, pathlib, sys, time, raftqueue
worker = raftqueue.Worker(os.environ["QUEUE"], concurrency=1, max_prefetch=0, lease=600, grace_period=3600)

@worker.handler("hold")
def hold(job):
    assert sys.stdin.read() == ""
    pathlib.Path(job.id).touch()
    while not pathlib.Path("finish").exists():
        job.raise_if_cancelled()
        time.sleep(0.02)
    return os.getpid()
"""

STUCK_APPLICATION = """
import os, time, raftqueue, raftqueue._process.watchdog
raftqueue._process.watchdog.EXIT_TIMEOUT_SECONDS = 0.01
worker = raftqueue.Worker(os.environ["QUEUE"], grace_period=0)

@worker.handler()
async def block_the_loop(job):
    print("blocked", flush=True)
    time.sleep(3600)
"""

CRASHING_IMPORT = """
import glob, os, time
os.mkdir(f"start-{os.getpid()}")
if len(glob.glob("start-*")) <= 2:
    os._exit(9)
time.sleep(3600)
"""

FAILING_SECOND_IMPORT = """
import glob, os, raftqueue
os.mkdir(f"start-{os.getpid()}")
if len(glob.glob("start-*")) == 2:
    raise ConnectionError
worker = raftqueue.Worker(os.environ["QUEUE"])

@worker.handler()
def handle(job):
    if job.payload == "crash":
        os._exit(9)
    if job.payload == "debug":
        breakpoint()
    return 7
"""

POOL_PROGRAM = """
import concurrent.futures, multiprocessing, os, sys, raftqueue
worker = raftqueue.Worker(os.environ["QUEUE"])

@worker.handler()
def compute(job):
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("forkserver")) as pool:
        return pool.submit(abs, -7).result()

"""


class CommandCase(Case):
    async def start_python(self, source, *arguments):
        """Every descendant inherits the output pipe, so the output ends only when no process is left."""
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "app.py").write_text(source)
        options = {"cwd": self.directory, "env": os.environ | {"QUEUE": self.queue}, "stdout": PIPE, "stderr": STDOUT}
        self.process = await self.python(*arguments, stdin=asyncio.subprocess.DEVNULL, start_new_session=True, **options)
        self.addAsyncCleanup(self.kill_group, self.process)

    async def kill_group(self, process):
        if not process.stdout.at_eof():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            (self.directory / "finish").touch()
            await asyncio.wait_for(process.communicate(), PATIENCE_SECONDS)

    async def start_command(self, source, processes):
        await self.start_python(source, "-m", "raftqueue", "worker", "app:worker", "--processes", str(processes))

    async def prints(self, text):
        return await asyncio.wait_for(self.process.stdout.readuntil(text), PATIENCE_SECONDS)

    async def ends_with(self, code):
        output, _ = await asyncio.wait_for(self.process.communicate(), PATIENCE_SECONDS)
        self.assertEqual(code, self.process.returncode, output)
        return output

    async def hold_jobs(self, processes):
        ids = await self.enqueue_all(range(processes), type="hold")
        await self.start_command(APPLICATION, processes)
        # A stopping worker releases a job that is leased but has not started.
        await until(lambda: all((self.directory / job_id).exists() for job_id in ids))
        return ids


class SupervisorTests(CommandCase):
    async def test_ctrl_c_reaches_every_process_and_counts_once(self):
        ids = await self.hold_jobs(2)
        self.process.send_signal(signal.SIGINT)
        await self.prints(b"Stopping the worker processes.")
        for job_id in ids:  # The processes get their own signals last, which is the order that could end the grace period.
            os.kill(int(api("GET", f"jobs/{job_id}")["lease"]["worker"].rpartition("-")[2]), signal.SIGINT)
            await self.prints(b"Running jobs have 3600 seconds to finish.")
        (self.directory / "finish").touch()
        await self.ends_with(0)
        self.assertEqual(2, len({api("GET", f"jobs/{job_id}")["result"] for job_id in ids}))

    async def test_a_signal_that_a_launcher_repeats_counts_once(self):
        [job_id] = await self.hold_jobs(1)
        for pause_seconds in (0.03, 1):
            self.process.terminate()
            await asyncio.sleep(pause_seconds)
        (self.directory / "finish").touch()
        self.assertNotIn(b"Ending the grace period", await self.ends_with(0))
        self.assertEqual("succeeded", (await self.client.get_job(job_id)).state)

    async def test_a_second_signal_ends_the_grace_period(self):
        [job_id] = await self.hold_jobs(1)
        self.process.terminate()
        await self.prints(b"Stopping the worker processes.")
        await asyncio.sleep(0.6)
        self.process.terminate()
        await self.ends_with(0)
        job = await self.client.get_job(job_id)
        self.assertEqual(("ready", 0), (job.state, job.attempt))

    async def test_the_processes_of_a_killed_supervisor_finish_their_jobs_and_exit(self):
        [job_id] = await self.hold_jobs(1)
        self.process.kill()
        await until(lambda: self.process.returncode)
        (self.directory / "finish").touch()
        await self.ends_with(-signal.SIGKILL)
        self.assertEqual("succeeded", (await self.client.get_job(job_id)).state)

    async def test_a_stuck_process_does_not_outlive_a_killed_supervisor(self):
        await self.enqueue()
        await self.start_command(STUCK_APPLICATION, 1)
        await self.prints(b"blocked")
        self.process.kill()
        self.assertIn(b"in block_the_loop", await self.ends_with(-signal.SIGKILL))

    async def test_a_process_that_crashes_before_its_first_job_is_restarted_after_a_growing_delay(self):
        await self.start_command(CRASHING_IMPORT, 1)
        output = await self.prints(b"in 0.5 seconds")
        self.assertEqual([b"0.25", b"0.5"], re.findall(rb"exited with code 9. Restarting it in (\S+)", output))
        self.process.terminate()
        await self.ends_with(0)

    async def test_an_import_error_in_one_process_stops_all_of_them(self):
        await self.start_command("import os, time\ntry: os.mkdir('first')\nexcept OSError: import missing\ntime.sleep(3600)", 2)
        output = await self.ends_with(1)
        self.assertIn(b"No module named 'missing'", output)
        self.assertNotIn(b"Restarting", output)

    async def test_an_import_error_is_retried_once_a_job_has_run(self):
        await self.start_command(FAILING_SECOND_IMPORT, 1)
        await self.enqueue("crash", max_attempts=1)
        await self.prints(b"exited with code 1. Restarting")
        self.assertEqual(7, await self.result(await self.enqueue()))

    async def test_a_breakpoint_names_the_option_for_debugging(self):
        await self.start_command(FAILING_SECOND_IMPORT, 1)
        self.assertIn("--processes 0", (await self.death(await self.enqueue("debug", max_attempts=1))).error)

    async def test_the_console_script_imports_from_the_current_directory(self):
        project = tomllib.loads((Path(__file__).parents[4] / "clients/python/pyproject.toml").read_text())["project"]
        module, function = project["scripts"]["raftqueue-worker"].split(":")
        script = f"import sys; sys.path.remove(''); from {module} import {function}; {function}()"
        await self.start_python("worker = 7", "-c", script, "app:worker")
        self.assertIn(b"app:worker must be a raftqueue.Worker, but its type is int.", await self.ends_with(1))


class MainGuardTests(CommandCase):
    async def test_a_pool_process_does_not_become_a_worker(self):
        await self.start_python(POOL_PROGRAM + "worker.run()", "app.py")
        await self.death(await self.enqueue(max_attempts=1))
        await self.prints(b'Run the worker under `if __name__ == "__main__":`.')

    async def test_a_handler_of_the_command_can_use_a_pool(self):
        await self.start_command(POOL_PROGRAM, 1)
        self.assertEqual(7, await self.result(await self.enqueue(max_attempts=1)))

    async def test_the_command_refuses_a_module_that_runs_its_worker(self):
        await self.start_command(POOL_PROGRAM + "worker.run()", 1)
        self.assertIn(b"The worker command is importing this module", await self.ends_with(1))
