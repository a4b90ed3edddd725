"""The Celery tasks for run.sh. Each execution of a task appends a line to the file named by $RUNS."""

import os
from datetime import UTC, datetime

from celery import Celery

app = Celery("tasks", broker=f"sqs://{os.environ['NODE']}")
app.conf.broker_transport_options = {"region": "none", "is_secure": False, "visibility_timeout": 3, "wait_time_seconds": 2}


def note(line):
    with open(os.environ["RUNS"], "a") as runs:
        runs.write(f"{line}\n")


@app.task
def greet(name):
    note(name)


@app.task
def fail():
    note("fails")
    raise ValueError("expected failure")


@app.task(bind=True, max_retries=2)
def retry(self):
    note("is retried")
    if self.request.retries < 2:
        raise self.retry(countdown=1)


@app.task(bind=True)
def wait(self):
    note("early" if datetime.now(UTC) < datetime.fromisoformat(self.request.eta) else "waits")
