"""Enqueues and handles one job with the installed package."""

import raftqueue

client, worker = raftqueue.Client(), raftqueue.Worker("mail")
worker.handler("stop")(lambda job: worker.stop())
job = client.enqueue("mail", {"to": "ada@example.org"}, type="stop")
worker.run()
client.wait_for_result(job.id, timeout=0)
