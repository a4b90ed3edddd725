"""What ends a wait, and what does not."""

import signal

import raftqueue
from tests.support import DEAD_SERVER, Case, first


class WaitingTests(Case):
    async def test_a_wait_polls_for_ten_seconds_and_outlasts_an_outage_until_its_own_deadline(self):
        self.start(lambda job: 7)
        job_id = await self.enqueue()
        proxy = await self.proxy(first(job_id, "lose", (504, "Gateway timeout"), (503, {"code": "no_leader"})))
        self.assertEqual(7, await self.connect(proxy.url, retry_for=0).wait_for_result(job_id))
        self.assertEqual("waitMs=10000", proxy.requests[0].query)
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.connect(DEAD_SERVER, retry_for=0).wait_for_result(job_id, timeout=0.05)

    async def test_a_negative_delay_means_now(self):
        self.assertEqual("ready", (await self.client.enqueue(self.queue, delay=-5)).state)

    def test_the_exception_of_a_signal_handler_reaches_the_caller(self):
        client = self.enterContext(raftqueue.Client())
        job = client.enqueue(self.queue)
        self.addCleanup(signal.signal, signal.SIGALRM, signal.SIG_DFL)
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)
        for wait in (lambda: client.wait_for_result(job), lambda: next(client.watch(self.queue))):
            for error in (TimeoutError(), ValueError(), InterruptedError(), ConnectionResetError(), KeyError()):

                def interrupt(*_, error=error):
                    signal.signal(signal.SIGALRM, lambda *_: self.fail("The exception was swallowed."))
                    raise error

                with self.subTest(error), self.assertRaises(type(error)) as caught:
                    signal.signal(signal.SIGALRM, interrupt)
                    signal.setitimer(signal.ITIMER_REAL, 0.1, 3)
                    wait()
                self.assertIs(error, caught.exception)
