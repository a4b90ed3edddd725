"""Writes Celery tasks to $REDIS_URL. "some" writes tasks of each kind, and "many N" writes N numbered tasks.

The Celery worker also loads this module.
"""
import os
import sys

from celery import Celery, chain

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
elif __name__ == "__main__":
    for i in range(int(sys.argv[2])):
        send("many", "celery-many", args=[i])
