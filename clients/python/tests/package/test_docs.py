"""Runs the Python examples in the documentation."""

import asyncio
import re
import signal
from pathlib import Path
from subprocess import PIPE, STDOUT

from tests.support import PATIENCE_SECONDS, Case

ROOT = Path(__file__).parents[4]


def examples(path):
    return re.findall(r"^```python\n(.*?)^```", (ROOT / path).read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)


class ExampleTests(Case):
    async def run_program(self, code):
        return await self.python("-u", "-c", code, stdout=PIPE, stderr=STDOUT)

    async def test_the_quick_starts(self):
        for path, expected in [("docs/README.md", b"Welcome, ada@example.org"), ("clients/python/README.md", b"Hello, Ada")]:
            [code] = examples(path)
            process = await self.run_program(code)
            await asyncio.wait_for(process.stdout.readuntil(expected), PATIENCE_SECONDS)
            process.send_signal(signal.SIGINT)
            await self.exits(process)

    async def test_the_guide(self):
        """The examples with a handler continue the guide's worker, and the others continue its producer."""
        worker_code, *others = examples("docs/guides/python.md")
        handlers = [code for code in others if "@worker." in code]
        worker = await self.run_program(worker_code.replace("if __name__", "\n".join([*handlers, "if __name__"])))
        output = await self.exits(await self.run_program("\n".join(code for code in others if code not in handlers)))
        for expected in (b"Sent to ada@example.org", b"billing-42", b"small-cat.png"):
            self.assertIn(expected, output)

        export = await self.client.enqueue("mail", type="export")
        self.assertIsNone(await self.result(export.id))
        self.assertEqual(11, len((await self.client.get_job_log(export.id)).lines))
        bounce = await self.client.enqueue("mail", {"to": "ada@example.org"}, type="bounce")
        self.assertEqual("recorded", await self.result(bounce.id))
        worker.terminate()
        await self.exits(worker)
