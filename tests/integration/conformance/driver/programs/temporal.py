"""Verifies the model by running the generated programs on a Temporal server. Use temporal/run.sh, which starts that."""

import argparse
import json
import subprocess

from waiting import Failure, expect

from .execution import Execution
from .generator import generate
from .model import Model
from .responses import MAX_ATTEMPTS, OUTCOMES

CONCURRENT_WORKFLOWS = 20


def check(execution, end):
    model = Model(execution.body)
    expect("the error", end.get("error"), model.error and model.error.fields)
    expect("the result", end.get("value"), model.result)
    expect("the follow-ups", sorted(end.get("followUps", [])), sorted(model.follow_ups))
    execution.check_effects(model)


def compare(interpreter, seeds):
    remaining, running = list(reversed(seeds)), {}

    def send(message):
        print(json.dumps(message), file=interpreter.stdin, flush=True)

    while remaining or running:
        while remaining and len(running) < CONCURRENT_WORKFLOWS:
            seed = remaining.pop()
            execution = running[seed] = Execution(generate(seed).body)
            send({"id": seed, "body": execution.body, "maxAttempts": MAX_ATTEMPTS, "outcomes": OUTCOMES})
        event = json.loads(interpreter.stdout.readline())
        seed = event["id"]
        if event["event"] == "ask":
            for response in running[seed].on_ask(event):
                send(response)
            continue
        try:
            check(running.pop(seed), event)
            print(f"ok      program {seed}", flush=True)
        except Failure as failure:
            print(f"FAILED  program {seed}: {failure}")
            print(f"        Replay: tests/integration/conformance/temporal/run.sh --seed {seed} --programs 1", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="run.sh")
    parser.add_argument("--interpreter", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--programs", type=int, default=300, help="the number of generated programs")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first program")
    arguments = parser.parse_args()
    with subprocess.Popen(["node", arguments.interpreter], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as node:
        try:
            compare(node, range(arguments.seed, arguments.seed + arguments.programs))
        finally:
            node.kill()


main()
