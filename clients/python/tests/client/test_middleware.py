"""Middleware around enqueues and handlers."""

import asyncio
import contextlib
import contextvars
import threading
from datetime import UTC, datetime

import raftqueue
from tests.support import PATIENCE_SECONDS, SERVER, Case, api, new_name, until

caller = contextvars.ContextVar("caller", default="nobody")


class Recorder(raftqueue.Middleware):
    """Carries `caller` from the producer to the handler, and records what it sees."""

    def __init__(self):
        self.enqueues = []
        self.errors = {}
        self.threads = set()

    @contextlib.contextmanager
    def enqueue(self, queue, jobs):
        self.threads.add(threading.current_thread())
        for job in jobs:
            job.headers["caller"] = caller.get()
        yield
        self.enqueues.append((queue, [(job.type, job.id, job.deferred) for job in jobs]))

    @contextlib.contextmanager
    def handle(self, job):
        self.threads.add(threading.current_thread())
        if job.payload == "forbidden":
            raise raftqueue.PermanentError("Not admitted.")
        token = caller.set(job.headers.get("caller"))
        try:
            yield
        except BaseException as error:
            self.errors.setdefault(job.id, []).append(type(error))
            raise
        finally:
            self.threads.add(threading.current_thread())
            caller.reset(token)


class Suppressor(raftqueue.Middleware):
    def enqueue(self, queue, jobs):
        return contextlib.suppress(raftqueue.RaftQueueError)

    def handle(self, job):
        return contextlib.suppress(KeyError)


class EnqueueTests(Case):
    async def test_concurrent_calls_keep_their_own_context(self):
        client = self.connect(SERVER, middleware=[recorder := Recorder()])

        async def enqueue(name):
            caller.set(name)
            return await client.enqueue(self.queue, type="mail", headers={"own": "1"})

        jobs = await asyncio.gather(*map(enqueue, "abc"))
        self.assertEqual([{"own": "1", "caller": name} for name in "abc"], [api("GET", f"jobs/{j.id}")["headers"] for j in jobs])
        self.assertCountEqual([(self.queue, [("mail", job.id, False)]) for job in jobs], recorder.enqueues)
        many = await client.enqueue_many(self.queue, [raftqueue.NewJob(1), raftqueue.NewJob(2)])
        self.assertEqual((self.queue, [(None, job.id, False) for job in many]), recorder.enqueues[-1])
        self.assertEqual({"caller": "nobody"}, api("GET", f"jobs/{many[1].id}")["headers"])

    def test_the_synchronous_client_uses_the_calling_thread(self):
        with raftqueue.Client(request_timeout=PATIENCE_SECONDS, middleware=[recorder := Recorder()]) as client:
            jobs = [client.enqueue(self.queue), *client.enqueue_many(self.queue, [raftqueue.NewJob()])]
            self.assertEqual([{"caller": "nobody"}] * 2, [client.get_job(job.id).headers for job in jobs])
        self.assertEqual({threading.current_thread()}, recorder.threads)

    async def test_misuse_is_an_error(self):
        with self.assertRaisesRegex(TypeError, "an instance"):
            raftqueue.Worker(self.queue, middleware=[Recorder])
        with self.assertRaisesRegex(RuntimeError, "suppressed"):
            await self.connect(SERVER, middleware=[Suppressor()]).enqueue(self.queue, priority=10)


class HandleTests(Case):
    async def test_each_kind_of_handler_runs_inside_the_middleware(self):
        def plain(job):
            return [caller.get(), threading.current_thread() in recorder.threads]

        async def coroutine(job):
            await asyncio.sleep(0)
            return [caller.get(), True]

        worker = raftqueue.Worker(self.queue, middleware=[recorder := Recorder()])
        handlers = {"plain": plain, "coroutine": coroutine, "hidden": lambda job: coroutine(job)}
        for name, handler in handlers.items():
            worker.handler(name)(handler)
        self.run_worker(worker)
        for name in handlers:
            self.assertEqual([name, True], await self.result(await self.enqueue(type=name, headers={"caller": name})))
            self.assertEqual("Not admitted.", (await self.death(await self.enqueue("forbidden", type=name))).error)

    async def test_middleware_sees_each_failure_unless_an_inner_one_suppresses_it(self):
        def catch_mistake(job):
            with contextlib.suppress(raftqueue.PermanentError):
                job.step("a", object)

        cases = {"raise": lambda job: 1 / 0, "result": lambda job: object(), "step": catch_mistake, "key": lambda job: {}["to"]}
        self.start(lambda job: cases[job.payload](job), middleware=[recorder := Recorder(), Suppressor()])
        *failing, suppressed = await self.enqueue_all(cases, max_attempts=1)
        errors = [(await self.death(job_id)).error for job_id in failing]
        self.assertIsNone(await self.result(suppressed))
        expected = [[ZeroDivisionError], [raftqueue.PermanentError], [raftqueue.PermanentError]]
        self.assertEqual(dict(zip(failing, expected, strict=True)), recorder.errors)
        self.assertNotIn("handling.py", errors[0])

    async def test_jobs_that_a_handler_creates_pass_through_the_middleware(self):
        others = new_name()

        def handle(job):
            if job.payload == "child":
                return caller.get()
            job.create_external("event", "external", queue=others)
            [child] = job.wait_for_jobs("children", [raftqueue.NewJob("child")])
            job.then(others, "follow-up")
            return child.result

        self.start(handle, middleware=[recorder := Recorder()])
        job_id = await self.enqueue(headers={"caller": "ada"})
        self.assertEqual("ada", await self.result(job_id))
        created = await until(lambda: len(jobs := api("GET", f"jobs?queue={others}")["jobs"]) == 2 and jobs)
        self.assertEqual([{"caller": "ada"}] * 2, [job["headers"] for job in created])
        self.assertEqual([False, True, True], [jobs[0][2] for _, jobs in recorder.enqueues])
        self.assertEqual({job_id: [raftqueue.JobSuspended]}, recorder.errors)

    async def test_each_job_of_a_batch_has_its_own_context_and_outcome(self):
        follow_ups, recorder = new_name(), Recorder()
        worker = raftqueue.Worker(self.queue, middleware=[recorder])

        @worker.batch_handler(max_size=4, max_wait=PATIENCE_SECONDS)
        def handle(jobs):
            for job in jobs:
                job.then(follow_ups, job.payload)
            return [KeyError() if job.payload == "bad" else recorder.threads == {threading.current_thread()} for job in jobs]

        names = ["a", "forbidden", "bad", "b"]
        new_jobs = [raftqueue.NewJob(name, headers={"caller": name}, max_attempts=1) for name in names]
        a, forbidden, bad, b = [job.id for job in await self.client.enqueue_many(self.queue, new_jobs)]
        self.run_worker(worker)
        self.assertEqual([True, True], [await self.result(a), await self.result(b)])
        self.assertEqual(["Not admitted.", "KeyError"], [(await self.death(job_id)).error for job_id in (forbidden, bad)])
        self.assertEqual({bad: [KeyError]}, recorder.errors)
        created = await until(lambda: len(jobs := api("GET", f"jobs?queue={follow_ups}")["jobs"]) == 2 and jobs)
        self.assertEqual({"a": "a", "b": "b"}, {job["payload"]: job["headers"]["caller"] for job in created})

    async def test_a_result_that_is_not_json_is_not_retried(self):
        self.start(lambda job: datetime.now(UTC))
        job = await self.death(await self.enqueue(max_attempts=3, retry=raftqueue.Backoff("fixed", base=0.01)))
        self.assertEqual(1, job.attempt)
        self.assertIn("not valid JSON", job.error)
