#!/usr/bin/env python3
"""Processes jobs from the "thumbnails" queue, using only the Python standard library. Usage: worker.py [URL…]"""
import json, sys, threading, time, urllib.error, urllib.request, uuid

servers = sys.argv[1:] or ["http://127.0.0.1:8001"]


def post(path, body):
    """Tries each node in turn until one responds. The idempotency key makes retries safe."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
    while True:
        try:
            request = urllib.request.Request(servers[0] + path, json.dumps(body).encode(), headers)
            with urllib.request.urlopen(request, timeout=30) as response:
                return json.load(response)
        except OSError as error:
            if isinstance(error, urllib.error.HTTPError) and error.code < 500:
                raise SystemExit(error.read().decode())  # a client error, so do not retry
            servers.append(servers.pop(0))
            time.sleep(0.2)


def heartbeat(token, stop):
    """Extends the lease while the job runs. Stops the work if the job is cancelled or the lease is lost."""
    while not stop.wait(10):
        extended = post("/v1/leases/extend", {"extends": [{"token": token, "leaseMs": 30000}]})["results"][0]
        if extended.get("cancelRequested") or extended["status"] == "lease_lost":
            stop.set()


def resize(image, stop):
    print("resizing", image["file"], flush=True)
    for _ in range(image.get("frames", 1)):
        if stop.wait(0.1):  # simulates work
            raise InterruptedError("stopped")
    return {"file": image["file"].replace(".", "-small."), "width": image.get("width", 320)}


while True:
    for job in post("/v1/leases", {"queues": ["thumbnails"], "waitMs": 20000, "worker": "python"})["jobs"]:
        token, stop = job["lease"]["token"], threading.Event()
        threading.Thread(target=heartbeat, args=(token, stop), daemon=True).start()
        try:
            verb, end = "ack", {"acks": [{"token": token, "result": resize(job["payload"], stop)}]}
        except Exception as error:
            verb, end = "nack", {"nacks": [{"token": token, "error": repr(error)}]}  # the job is retried later
        stop.set()
        post("/v1/leases/" + verb, end)
