"""Publishes tasks. "send.py all-kinds" sends one of each kind; "send.py NAME COUNT" sends COUNT tasks with that name."""

import sys
import time

import tasks

if sys.argv[1] == "all-kinds":
    tasks.wait.apply_async(countdown=10)  # more than three times the visibility timeout
    tasks.greet.delay("once")
    tasks.fail.delay()
    tasks.retry.delay()
else:
    for i in range(int(sys.argv[2])):
        tasks.greet.delay(f"{sys.argv[1]} {i}")
        time.sleep(0.05)  # leaves time to kill a node during the loop
