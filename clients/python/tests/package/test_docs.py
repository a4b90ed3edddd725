"""Runs the Python examples in the documentation."""

import asyncio
import re
import signal
from pathlib import Path
from subprocess import PIPE, STDOUT

from tests.support import PATIENCE_SECONDS, Case, api, until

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

    async def test_the_management_guide(self):
        output = await self.exits(await self.run_program("\n".join(examples("docs/guides/python/managing.md"))))
        self.assertEqual(b"1 ready\n{'number': 9} is ready\n", output)

    async def test_the_guide(self):
        """The examples with a handler continue the guide's worker, and the others continue its producer."""
        worker_code, *others = examples("docs/guides/python.md")
        for page in ("configuration", "enqueue", "handlers", "long-jobs", "workers"):
            others += examples(f"docs/guides/python/{page}.md")
        handlers = [code for code in others if "@worker." in code]
        worker = await self.run_program(worker_code.replace("if __name__", "\n".join([*handlers, "if __name__"])))
        output = await self.exits(await self.run_program("\n".join(code for code in others if code not in handlers)))
        for expected in (b"Sent to ada@example.org", b"The job's progress is None", b"small-cat.png", b"is succeeded"):
            self.assertIn(expected, output)
        runs = (await self.client.get_schedule("first-monday")).next_runs
        self.assertEqual({(0, True)}, {(time.weekday(), time.day <= 7) for time in runs})

        parcel = await self.client.enqueue("mail", {"to": "edsger@example.org"}, type="track")
        export = await self.client.enqueue("mail", type="export")
        self.assertEqual(["delivered", None], [await self.result(job.id) for job in (parcel, export)])
        await until(lambda: "Sent to edsger@example.org" in [job.get("result") for job in api("GET", "jobs?queue=mail")["jobs"]])
        self.assertEqual(11, len((await self.client.get_job_log(export.id)).lines))
        bounce = await self.client.enqueue("mail", {"to": "ada@example.org"}, type="bounce")
        self.assertEqual("recorded", await self.result(bounce.id))
        statement = await self.client.enqueue("mail", {"to": "alan@example.org", "pages": 3}, type="statement")
        campaign = await self.client.enqueue("mail", ["ada@example.org"], type="campaign")
        self.assertEqual("Sent invoice-7 to alan@example.org", await self.result(statement.id))
        [approval] = await until(lambda: api("GET", f"jobs?queue=approvals&parent={campaign.id}")["jobs"])
        await self.client.complete_job(approval["id"])
        self.assertEqual(["Sent to ada@example.org"], await self.result(campaign.id))
        self.assertEqual([0, 1, 2, 3, 4], await self.result(await self.client.enqueue("mail", type="remind-all")))
        self.assertEqual("refunded", await self.result(await self.client.enqueue("mail", type="gift")))
        worker.terminate()
        await self.exits(worker)
