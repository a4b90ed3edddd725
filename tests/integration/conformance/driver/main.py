"""Runs the scenarios and prints one line for each, "ok" or "FAILED". Use run.sh, which builds the programs first."""

import argparse
import itertools
import os
import re
import signal
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import batch_scenarios
import data_scenarios
import extension_scenarios
import handler_scenarios
import message_scenarios
import ordered_outcome_scenarios
import ordered_scenarios
import prefetch_scenarios
import producer_scenarios
import quota_scenarios
import receive_scenarios
import response_scenarios
import shutdown_scenarios
import sick_node_scenarios
import splitting_scenarios
import timing_scenarios
import version_scenarios
import worker_scenarios
from cluster import Cluster
from failover_scenario import LeaderKiller, leader_killed
from message_scenarios import orders_get_their_messages_despite_kills
from processes import kill_all
from programs import deployments, examples, from_step
from programs.comparison import generated_programs, mistakes_lose_no_work
from state_scenarios import large_states, step_cost
from trial import Trial
from waiting import Failure

SUITE = Path(__file__).resolve().parent.parent
SCENARIOS = [
    *sick_node_scenarios.SCENARIOS,
    *splitting_scenarios.SCENARIOS,
    *producer_scenarios.SCENARIOS,
    *quota_scenarios.SCENARIOS,
    *worker_scenarios.SCENARIOS,
    *prefetch_scenarios.SCENARIOS,
    *batch_scenarios.SCENARIOS,
    *handler_scenarios.SCENARIOS,
    *shutdown_scenarios.SCENARIOS,
    *data_scenarios.SCENARIOS,
    *extension_scenarios.SCENARIOS,
    *response_scenarios.SCENARIOS,
    *examples.SCENARIOS,
    *from_step.SCENARIOS,
    *deployments.SCENARIOS,
    *ordered_scenarios.SCENARIOS,
    *ordered_outcome_scenarios.SCENARIOS,
    *message_scenarios.SCENARIOS,
    *receive_scenarios.SCENARIOS,
    *version_scenarios.SCENARIOS,
]
WITH_EARLIER_WORKERS = [message_scenarios.earlier_worker_leaves_a_receiving_job, message_scenarios.wait_of_an_earlier_worker_ends]

# Concurrent top-level steps need an asynchronous handler.
INAPPLICABLE = [(each, "python-threads") for each in (*examples.WITH_CONCURRENT_STEPS, deployments.branch_reaches_the_wait_late)]
INAPPLICABLE += [(each, "typescript") for each in receive_scenarios.WITH_TYPES]
INAPPLICABLE += itertools.product(data_scenarios.ONLY_PYTHON, ["dotnet", "typescript"])

# Scenarios mostly wait, but each starts processes, so a higher number would overload two cores.
CONCURRENT_TRIALS = 8


def commands(scratch, suite=SUITE):
    """Returns the command that starts each language's program."""
    python = ["env", f"PYTHONPATH={scratch}/python", sys.executable, suite / "python/program.py"]
    # An earlier release targets an earlier runtime, which need not be installed.
    framework = re.search("<TargetFramework>(.*)<", (suite.parents[2] / "Directory.Build.props").read_text())[1]
    program = suite / f"dotnet/bin/Release/{framework}/RaftQueue.Conformance.dll"
    return {
        "dotnet": ["dotnet", "--roll-forward", "Major", program],
        "python-asyncio": [*python, "asyncio"],
        "python-threads": [*python, "threads"],
        "typescript": ["node", scratch / "typescript/program.mjs"],
    }


def parse_arguments():
    parser = argparse.ArgumentParser(prog="run.sh")
    parser.add_argument("--scratch", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--port", type=int, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--language", action="append", choices=list(commands(Path())))
    scenarios = [*SCENARIOS, *timing_scenarios.SCENARIOS, mistakes_lose_no_work, generated_programs, leader_killed]
    scenarios += [large_states, step_cost, *WITH_EARLIER_WORKERS, orders_get_their_messages_despite_kills]
    parser.add_argument("--scenario", action="append", choices=[scenario.__name__ for scenario in scenarios])
    parser.add_argument("--programs", type=int, default=10, help="the number of generated programs")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first generated program")
    parser.add_argument("--begun-by", type=Path, help="the sources of the release that begins the generated programs")
    return parser.parse_args()


def run_all(arguments):
    programs = commands(arguments.scratch)
    languages = arguments.language or list(programs)
    cluster = Cluster(arguments.scratch / "bin/raftqueue", arguments.scratch, arguments.port)
    ports = itertools.count(arguments.port + 6)

    def run(scenario, language, *extra):
        title = f"{language}: {scenario.__name__}"
        trial = Trial(language, scenario.__name__, programs[language], cluster, arguments.scratch, ports)
        try:
            summary = scenario(trial, *extra)
            return f"ok      {title}" + (f" ({summary})" if isinstance(summary, str) else "")
        except Exception as error:
            reason = [str(error)] if isinstance(error, Failure) else traceback.format_exc().splitlines()
            return "\n        ".join([f"FAILED  {title}", *reason, *trial.diagnostics()])
        finally:
            trial.close()

    def run_concurrently(scenarios, threads, *extra):
        selected = [scenario for scenario in scenarios if not arguments.scenario or scenario.__name__ in arguments.scenario]
        trials = [trial for trial in itertools.product(selected, languages) if trial not in INAPPLICABLE]
        pool = ThreadPoolExecutor(threads)
        for report in as_completed([pool.submit(run, *trial, *extra) for trial in trials]):
            print(report.result(), flush=True)

    run_concurrently(SCENARIOS, CONCURRENT_TRIALS)
    run_concurrently(timing_scenarios.SCENARIOS, 1)
    run_concurrently([large_states, step_cost] if arguments.scenario else [large_states], 1)
    run_concurrently([mistakes_lose_no_work], len(languages))
    earlier = arguments.begun_by and commands(
        arguments.scratch / "previous", arguments.begun_by / "tests/integration/conformance"
    )
    run_concurrently([generated_programs], 2, range(arguments.seed, arguments.seed + arguments.programs), earlier)
    run_concurrently(WITH_EARLIER_WORKERS if earlier else [], len(languages), earlier)
    run_concurrently([orders_get_their_messages_despite_kills], len(languages))
    run_concurrently([leader_killed], len(languages), LeaderKiller(cluster, len(languages)))


def main():
    arguments = parse_arguments()
    # A shell's background job ignores SIGINT, and the programs would inherit that unless the driver installs a handler.
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, signal.default_int_handler)
    exit_code = 0
    try:
        run_all(arguments)
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        exit_code = 1
    kill_all()
    sys.stdout.flush()
    os._exit(exit_code)  # A normal exit would wait for the scenarios that an interruption left running.


main()
