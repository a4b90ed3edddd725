"""The parts that the programs for RaftQueue's Python client and for Celery share. ../README.md describes the commands."""

import json
import sys
import time

IDLE_SECONDS = 0.01


def payload_of(number):
    return {"number": number, "text": "x" * 100}


def time_enqueues(count, enqueue):
    started_at, cpu_before = time.monotonic(), time.process_time()
    for number in range(count):
        enqueue(payload_of(number))
    return {"seconds": time.monotonic() - started_at, "cpuSeconds": time.process_time() - cpu_before}


def serve(**workloads):
    for line in sys.stdin:
        command = json.loads(line)
        print(json.dumps(workloads[command.pop("workload")](**command)), flush=True)
