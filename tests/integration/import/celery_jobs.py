"""Writes Celery tasks to $REDIS_URL. "some" writes tasks of each kind, and "many N" writes N numbered tasks.

"options" and "revoked" write further cases of CeleryTests. The Celery worker also loads this module.
"""

import os
import sys

from celery import Celery, chain
from kombu import Exchange, Queue

app = Celery("jobs", broker=os.environ["REDIS_URL"])


@app.task(name="again", bind=True)
def again(self):
    raise self.retry(countdown=3600)


def send(name, queue="celery", **more):
    app.send_task(name, queue=queue, **more)


if __name__ == "__main__" and sys.argv[1] == "some":
    for name in "first", "second", "third":
        send(name)
    send("later", countdown=3600)
    send("again", "celery-broken")
    chain(app.signature("part"), app.signature("part")).apply_async(queue="celery")
elif __name__ == "__main__" and sys.argv[1] == "options":
    app.conf.broker_transport_options = {"sep": ":", "global_keyprefix": "shop/", "priority_steps": list(range(10))}
    routed = Queue("routed", Exchange("events", type="topic"), routing_key="order.*")
    app.conf.task_queues = [routed]
    send("first", "options", task_id="reused")
    send("second", "options", task_id="reused")
    send("urgent", "options", priority=2)
    send("reserved", "routed", exchange="events", routing_key="order.paid")
    with app.connection() as connection:
        routed(connection.default_channel).get()
        os._exit(0)  # A normal exit would return the reserved message to its queue.
elif __name__ == "__main__" and sys.argv[1] == "revoked":
    app.conf.result_backend = os.environ["REDIS_URL"]
    send("first", "revocations")
    send("revoked", "revocations", task_id="revoked-task")
    app.backend.mark_as_revoked("revoked-task")
elif __name__ == "__main__":
    for i in range(int(sys.argv[2])):
        send("many", "celery-many", args=[i])
