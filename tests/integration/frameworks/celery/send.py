"""Publishes tasks: send.py all-kinds, or send.py NAME COUNT for so many with this name."""
import sys
import time

import tasks

if sys.argv[1] == "all-kinds":
    tasks.wait.apply_async(countdown=10)  # more than three times as long as a message is hidden
    tasks.greet.delay("once")
    tasks.fail.delay()
    tasks.retry.delay()
else:
    for i in range(int(sys.argv[2])):
        tasks.greet.delay(f"{sys.argv[1]} {i}")
        time.sleep(0.05)  # time enough for a node to die
