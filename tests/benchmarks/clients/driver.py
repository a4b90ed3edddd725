"""Measures the contenders in turn and prints the table. Use compare.sh, which builds the programs and starts the peers."""

import argparse
import contextlib
import math
import re
import signal
import statistics
import sys
import time
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

from contenders import Contender, Nodes, RabbitMq, Redis, clients, peers
from rows import ALWAYS, BOTH, EARLIER, EVERYSEC, OURS, PLAIN, RABBITMQ, ROWS, SETUPS, TYPESCRIPT
from setups import start_nodes

MIN_COUNT = 100
LATENCY_SAMPLES_PER_SECOND = 60
PACED_BYTES = 72_000_000  # A node starts a log segment and a checkpoint every 64 MiB.
CHECKPOINT_BYTES = 64 * 2**20
MAX_DOCUMENTS = 15_000


def await_idle_machine():
    """Waits up to half a second for background work of the previous contender, such as a checkpoint, to end."""

    def busy_ticks():
        user, nice, system, _idle, iowait = map(int, Path("/proc/stat").read_text().split()[1:6])
        return user + nice + system + iowait

    for _ in range(10):
        before = busy_ticks()
        time.sleep(0.05)
        if busy_ticks() - before <= 2:
            return


class Measurement:
    """One load on one contender. Each run is sized by the rate of the previous one, so that all take about equally long."""

    def __init__(self, load, contender):
        self._load = load
        self._contender = contender
        self._rate = None
        self._turns = defaultdict(list)
        self.figures = defaultdict(list)  # By unit, one for each round. Targets apply to the first unit.

    def _run(self, count):
        result = self._contender.run(self._load, count)
        if "seconds" in result:
            self._rate = count / result["seconds"]
        return result

    def _warm_up(self, seconds):
        self._run(MIN_COUNT)
        while self._run(self._count_for(seconds / 2))["seconds"] < seconds / 4:
            pass  # The rate has more than doubled, so the contender is not warm yet.

    def _count_for(self, seconds):
        """A multiple of 20 keeps all slots busy until the end, and two jobs per group make the order matter."""
        return max(MIN_COUNT, max(2, self._load.batch) * self._load.groups, 20 * round(self._rate * seconds / 20))

    def add_quick_round(self):
        self._record(MIN_COUNT)
        self.end_round()

    def end_round(self):
        for unit, values in self._turns.items():
            self.figures[unit].append(statistics.median(values))
        self._turns.clear()

    def add_turn(self, seconds, checkpoints):
        if self._load.workload == "paced":
            count = PACED_BYTES // self._load.payload_bytes
        elif self._load.payload_bytes:
            count = min(MAX_DOCUMENTS, checkpoints * CHECKPOINT_BYTES // self._load.payload_bytes)
        elif self._load.workload == "latency":
            count = round(LATENCY_SAMPLES_PER_SECOND * seconds)
        else:
            if self._rate is None:
                self._warm_up(seconds)
            count = self._count_for(seconds)
        await_idle_machine()
        self._record(count)

    def _record(self, count):
        result = self._run(count)
        if self._load.workload == "paced":
            self._turns["p99 ms"].append(1000 * statistics.quantiles(result["latencies"], n=100)[-1])
        if self._load.is_latency:
            self._turns["median ms"].append(1000 * statistics.median(result["latencies"]))
            return
        self._turns["jobs/s"].append(self._rate)
        if "cpuSeconds" in result:
            self._turns["client CPU, µs/job"].append(1e6 * result["cpuSeconds"] / count)
        if "serverCpuSeconds" in result:
            self._turns["servers' CPU, µs/job"].append(1e6 * result["serverCpuSeconds"] / count)
        if "switches" in result:
            self._turns["nodes' context switches/job"].append(result["switches"] / count)


def measure(row, columns, measurements, options):
    """Returns the row's figures by setup and column. A peer's figures are reused, unless a target depends on them."""
    cells, pending = {setup: {} for setup in options.setups}, []
    for (column, setup), contenders in columns.items():
        if column not in (OURS, EARLIER, *row.peers):
            continue
        load = row.load.for_peer() if column in BOTH else row.load
        if column == EARLIER and not load.connections:
            load = replace(load, batch=0)
        measurement = measurements.setdefault((load, column, setup), Measurement(load, contenders[load.client]))
        if not measurement.figures or column in row.targets(options.earlier, PLAIN):
            measurement.figures.clear()
            pending.append(measurement)
        for each in [setup] if setup else options.setups:
            cells[each][column] = measurement.figures
    if options.quick:
        for measurement in pending:
            measurement.add_quick_round()
    else:
        for _ in range(options.rounds):
            for measurement in pending * options.turns:
                measurement.add_turn(options.seconds if row.is_checked else options.seconds / 2, options.checkpoints)
            for measurement in pending:
                measurement.end_round()
    return cells


def divide(ours, theirs):
    return ours / theirs if theirs else math.inf


def ratios(ours, theirs):
    return [divide(*pair) for pair in zip(ours, theirs, strict=True)]


def format_ratios(ours, theirs):
    rounds = ", ".join(f"{ratio:.2f}" for ratio in ratios(ours, theirs))
    return f"({divide(statistics.median(ours), statistics.median(theirs)):.2f}: {rounds})"


def format_cell(cells, first_cells, column, unit):
    """`first_cells` are those of the first setup."""
    if unit not in cells.get(column, ()):
        return ""
    median = statistics.median(cells[column][unit])
    figure = f"{median:,.0f}" if median >= 100 else f"{median:.{1 if median >= 1 else 2}f}"
    reference = first_cells[OURS] if column == OURS else cells[column]
    return figure if reference is cells[OURS] else f"{figure} {format_ratios(cells[OURS][unit], reference[unit])}"


def check(row, cells, column, target):
    """Returns whether the target is met, and the text for the table."""
    unit = next(iter(cells[OURS]))
    if row.in_every_round and column == ALWAYS:
        ratio = min(ratios(cells[OURS][unit], cells[column][unit]))
    else:
        ratio = statistics.median(cells[OURS][unit]) / statistics.median(cells[column][unit])
    is_met, sign = (ratio <= target, "≤") if row.load.is_latency else (ratio >= target, "≥")
    name = "peer" if column == ALWAYS else "earlier"
    return is_met, f"{sign} {target:.3g} times {name}: {'met' if is_met else 'MISSED'} ({ratio:.2f})"


def print_line(*cells):
    print(f"| {' | '.join(cells)} |", flush=True)


def run_table(rows, columns, options):
    """Prints each row as it completes, and returns the missed targets."""
    print("\nThe peer is BullMQ for TypeScript and Celery for Python, on Redis with the given `appendfsync`.")
    print("Figures are medians. In parentheses is RaftQueue's figure divided by that column's: for the medians, then by round.")
    print("In RaftQueue's own column, it is divided by the figure of the first setup.\n")
    names = list(dict.fromkeys(column for column, _ in columns))
    print_line("Workload", "Setup", "Unit", *(options.earlier if name == EARLIER else name for name in names), "Targets")
    print_line(*["---"] * (len(names) + 4))
    measurements, missed = {}, []
    for row in rows:
        by_setup = measure(row, columns, measurements, options)
        for setup, cells in by_setup.items():
            targets = {} if options.quick else row.targets(options.earlier, setup)
            verdicts = [check(row, cells, column, target) for column, target in targets.items() if column in names]
            missed += [f"{row.load.title}, {setup}: {text}" for is_met, text in verdicts if not is_met]
            for index, unit in enumerate(cells[OURS]):
                figures = [format_cell(cells, by_setup[options.setups[0]], name, unit) for name in names]
                print_line(row.load.title, setup, unit, *figures, "; ".join(text for _, text in verdicts) if index == 0 else "")
    return missed


def start_columns(options, cleanup):
    """Returns the contenders by column and setup. A peer's setup is None."""
    scratch, port, columns = options.scratch, options.port, {}
    builds = [(OURS, scratch / "current", port)]
    if options.earlier:
        builds.append((EARLIER, scratch / "earlier", port + 5))
    for index, setup in enumerate(options.setups):
        for column, build, first_port in builds:
            processes = start_nodes(scratch, build, setup, first_port + index, cleanup)
            columns[column, setup] = clients(Nodes(first_port + index, build / setup, setup, processes), build)
    if not options.no_peers:
        columns[ALWAYS, None] = peers(Redis(port + 3, scratch, "always"), scratch)
        columns[EVERYSEC, None] = peers(Redis(port + 4, scratch, "everysec"), scratch)
    if options.rabbitmq:
        columns[RABBITMQ, None] = {TYPESCRIPT: Contender(RabbitMq(scratch), ["node", scratch / "peers/rabbitmq.mjs", port + 10])}
    for contenders in columns.values():
        for contender in contenders.values():
            cleanup.callback(contender.stop)
    return columns


def main():
    parser = argparse.ArgumentParser(prog="compare.sh")
    parser.add_argument("--scratch", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--earlier")
    parser.add_argument("--rabbitmq", action="store_true")
    parser.add_argument("--no-peers", action="store_true")
    parser.add_argument("--setups", type=lambda text: text.split(","), default=[PLAIN])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--checkpoints", type=int, default=4)
    parser.add_argument("--only", default="")
    parser.add_argument("--turns", type=int, default=1)
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seconds", type=float, default=1)
    length.add_argument("--quick", action="store_true")
    options = parser.parse_args()
    try:
        rows = [row for row in ROWS if re.search(options.only, row.load.title)]
    except re.error as error:
        parser.error(f"--only is not a regular expression: {error}")
    if not rows:
        parser.error(f"no row has a title that matches {options.only!r}")
    if options.seconds < 0.1:
        parser.error("--seconds must be at least 0.1")
    for name in "rounds", "turns", "checkpoints":
        if getattr(options, name) < 1 or (options.quick and getattr(options, name) != parser.get_default(name)):
            parser.error(f"--{name} must be at least 1, and cannot be combined with --quick")
    if len(set(options.setups) & set(SETUPS)) < len(options.setups):
        parser.error(f"--setups must list one or more of {','.join(SETUPS)}, each at most once")

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.ExitStack() as cleanup:
        columns = start_columns(options, cleanup)
        started_at = time.monotonic()
        missed = run_table(rows, columns, options)
    print(f"\nThe measurements took {time.monotonic() - started_at:.0f} s.", *missed, sep="\n")
    return 1 if missed else 0


sys.exit(main())
