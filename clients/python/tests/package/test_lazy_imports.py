"""Each kind of program imports only the modules that it needs, and aiohttp before its first request."""

import json
from subprocess import PIPE

import raftqueue
from tests.support import Case

PRODUCER = """
client = raftqueue.Client(middleware=[raftqueue.Middleware()])
job = client.enqueue(queue, 1)
assert [job.id] == [each.id for each in client.list_jobs(queue)]
client.close()
"""

TASK_PRODUCER = """
@raftqueue.task(queue)
def add(number: int) -> None: ...

raftqueue.Client().enqueue(add.bind(1))
"""

ASYNC_PRODUCER = """
import asyncio
client = raftqueue.AsyncClient()
before = set(sys.modules)
asyncio.run(client.enqueue(queue))
"""

WORKER = """
worker = raftqueue.Worker(queue)
before = set(sys.modules)

@worker.handler()
async def handle(job):
    assert all(getattr(raftqueue, name) for name in raftqueue.__all__)
    async with raftqueue.AsyncClient() as client:
        await client.get_job(job.id)
    worker.stop()

raftqueue.Client().enqueue(queue)
worker.run()
"""


class LazyImportTests(Case):
    async def imported_by(self, code):
        """Returns the modules that a new process imports, after it has set `before` if it does that."""
        start = f"import json, sys, raftqueue\nqueue, before = {self.queue!r}, set()"
        program = f"{start}\n{code}\nprint(json.dumps(list(sys.modules.keys() - before)))"
        return set(json.loads(await self.exits(await self.python("-c", program, stdout=PIPE))))

    async def test_a_blocking_producer_does_not_import_aiohttp(self):
        self.assertEqual(set(), {"aiohttp", "asyncio", "raftqueue._running_job"} & await self.imported_by(PRODUCER))
        self.assertEqual(set(), {"aiohttp", "raftqueue._worker"} & await self.imported_by(TASK_PRODUCER))

    async def test_a_running_event_loop_does_not_import_aiohttp(self):
        for code in (WORKER, ASYNC_PRODUCER):
            self.assertEqual([], [name for name in await self.imported_by(code) if name.startswith("aiohttp")])

    async def test_the_public_names_are_listed_before_their_first_use(self):
        await self.imported_by("assert set(raftqueue.__all__) <= set(dir(raftqueue))\nfrom raftqueue import *")
        self.assertFalse(hasattr(raftqueue, "Workre"))
