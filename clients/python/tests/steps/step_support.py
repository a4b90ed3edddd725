"""Helpers for tests that compare the effects of a handler's steps."""

import raftqueue
from tests.support import Case, api, new_name

AT_ONCE = raftqueue.Backoff("fixed", base=0.001)


class StepCase(Case):
    async def begin(self, handler, max_attempts=5, **worker_options):
        self.queue, self.effects = new_name(), []
        self.start(handler, lease=600, **worker_options)
        return await self.enqueue(retry=AT_ONCE, max_attempts=max_attempts)

    def act(self, name, *errors):
        """Records a call. The first calls with this name raise the errors in turn."""
        self.effects.append(name)
        if remaining := errors[self.effects.count(name) - 1 :]:
            raise remaining[0]
        return name

    def step(self, job, name, *errors):
        return job.step(name, self.act, name, *errors)

    def step_async(self, job, name, *errors):
        return job.step_async(name, self.act, name, *errors)

    def retry(self, job_id):
        api("POST", f"jobs/{job_id}/retry")
        return job_id

    async def expect_rejections(self, *cases):
        for index, (message, handler) in enumerate(cases):
            with self.subTest(message, index=index):
                job = await self.death(await self.begin(handler))
                self.assertRegex(job.error, message)
                self.assertEqual(1, job.attempt)
