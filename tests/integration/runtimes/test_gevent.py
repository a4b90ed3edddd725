"""A worker whose application applies gevent's patches exits with an explanation."""

from tests.process.test_command import CommandCase
from tests.support import api

PATCH = "from gevent import monkey; monkey.patch_all()\n"

APPLICATION = f"""
import os, time, raftqueue
worker = raftqueue.Worker(os.environ["QUEUE"])

@worker.handler()
def handle(job):
    if job.payload == "patch":
        {PATCH}
    time.sleep(0.1)
    return job.payload
"""


class GeventTests(CommandCase):
    async def assert_rejected(self):
        self.assertIn(b"gevent has replaced", await self.ends_with(1))

    async def test_a_supervised_process(self):
        await self.start_command(PATCH + APPLICATION, 1)
        await self.assert_rejected()

    async def test_a_script(self):
        await self.start_python(PATCH + APPLICATION + "worker.run()", "app.py")
        await self.assert_rejected()

    async def test_a_supervisor_that_is_patched_as_by_manage_py(self):
        await self.start_python(
            APPLICATION, "-c", PATCH + "from raftqueue._process.cli import main; main()", "worker", "app:worker"
        )
        await self.assert_rejected()

    async def test_a_handler_that_applies_the_patches(self):
        await self.start_command(APPLICATION, 0)
        await self.result(await self.enqueue("patch"))
        ids = await self.enqueue_all(range(5))
        await self.assert_rejected()
        jobs = [api("GET", f"jobs/{job_id}") for job_id in ids]
        self.assertEqual([("ready", 0)] * 5, [(job["state"], job["attempt"]) for job in jobs])

    async def test_patches_that_leave_threads_alone(self):
        await self.start_command(PATCH.replace("()", "(thread=False)") + APPLICATION, 1)
        await self.assert_rejected()

    async def test_eventlet(self):
        await self.start_python("import eventlet; eventlet.monkey_patch()" + APPLICATION + "worker.run()", "app.py")
        self.assertIn(b"eventlet has replaced", await self.ends_with(1))

    async def test_an_import_without_patches_is_harmless(self):
        await self.start_command("import gevent.monkey, eventlet.patcher" + APPLICATION, 0)
        self.assertEqual(7, await self.result(await self.enqueue(7)))
