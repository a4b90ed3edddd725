"""The context variables of a handler."""

import contextvars
import unittest

import raftqueue
from raftqueue.testing import LocalNode

connection = contextvars.ContextVar("connection", default="unset")


def use_connection(job):
    found = connection.get()
    connection.set("of another job")
    return found


async def use_connection_async(job):
    return use_connection(job)


def use_in_batch(jobs):
    return [use_connection(jobs[0])] * len(jobs)


async def use_in_batch_async(jobs):
    return use_in_batch(jobs)


class ContextTests(unittest.TestCase):
    def test_a_handler_inherits_nothing_from_startup_code_or_other_jobs(self):
        node = self.enterContext(LocalNode())
        self.addCleanup(connection.reset, connection.set("of the startup code"))
        worker = raftqueue.Worker("context", concurrency=1)
        worker.handler("thread")(use_connection)
        worker.handler("async")(use_connection_async)
        worker.batch_handler("batch", max_size=1)(use_in_batch)
        worker.batch_handler("async-batch", max_size=1)(use_in_batch_async)
        jobs = [node.client.enqueue("context", type=kind) for kind in ("thread", "async", "batch", "async-batch") * 2]
        node.drain(worker)
        self.assertEqual(["unset"] * 8, [node.client.get_job(job.id).result for job in jobs])
