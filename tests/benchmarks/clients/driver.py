"""Measures the contenders in turn and prints the table. Use compare.sh, which builds the programs and starts the servers."""

import argparse
import signal
import statistics
import sys
import time
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

from contenders import Nodes, Redis, clients, peers

OURS, ALWAYS, EVERYSEC = "RaftQueue", "Peer, `always`", "Peer, `everysec`"
MIN_COUNT = 100
LATENCY_SAMPLES = 40


@dataclass(frozen=True)
class Row:
    client: str
    workload: str
    concurrency: int | None = None
    has_timeout: bool = False
    target: float | None = None  # The lowest acceptable ratio to the peer on Redis with `appendfsync always`.

    @property
    def title(self):
        what = {"drain": f"concurrency {self.concurrency}", "enqueue": "awaited enqueues", "latency": "enqueue to start"}
        return f"{self.client}, {what[self.workload]}" + (", jobs with a timeout" if self.has_timeout else "")


ROWS = [
    Row("TypeScript", "drain", 10, target=1.5),
    Row("TypeScript", "drain", 1, target=3),
    Row("Python threads", "drain", 10, target=6),
    Row("Python threads", "drain", 1, target=5),
    Row("Python asyncio", "drain", 10),
    Row(".NET", "drain", 10),
    Row("TypeScript", "drain", 10, has_timeout=True),
    Row("TypeScript", "drain", 1, has_timeout=True),
    Row("Python threads", "drain", 10, has_timeout=True),
    Row("Python threads", "drain", 1, has_timeout=True),
    Row("TypeScript", "enqueue"),
    Row("Python threads", "enqueue"),
    Row("TypeScript", "latency", 10),
    Row("Python threads", "latency", 10),
]


class Measurement:
    """One workload of one contender. Each run is sized by the rate of the previous one, so that all take about equally long."""

    def __init__(self, row, contender, seconds):
        self._row = row
        self._contender = contender
        self._seconds = seconds
        self._rate = None
        self.figures = defaultdict(list)

    def _run(self, count):
        row = self._row
        arguments = {"concurrency": row.concurrency} if row.concurrency else {}
        result = self._contender.run(row.workload, count, arguments, {"timeoutMs": 60_000} if row.has_timeout else {})
        if "seconds" in result:
            self._rate = count / result["seconds"]
        return result

    def _warm_up(self):
        self._run(MIN_COUNT)
        while self._run(self._count_for(self._seconds / 2))["seconds"] < self._seconds / 4:
            pass  # The rate has more than doubled, so the contender is not warm yet.

    def _count_for(self, seconds):
        return max(MIN_COUNT, round(self._rate * seconds))

    def add_round(self):
        if self._row.workload == "latency":
            self.figures["median ms"].append(1000 * statistics.median(self._run(LATENCY_SAMPLES)["latencies"]))
            return
        if self._rate is None:
            self._warm_up()
        count = self._count_for(self._seconds)
        result = self._run(count)
        self.figures["jobs/s"].append(self._rate)
        if "cpuSeconds" in result:
            self.figures["client CPU, µs/job"].append(1e6 * result["cpuSeconds"] / count)


def plan(rows, columns, seconds):
    """Returns the measurements of each row by column. A peer has no timeouts, so its plain measurement serves both rows."""
    measurements, table = {}, {}
    for row in rows:
        table[row] = {}
        for column, contenders in columns.items():
            if row.client in contenders:
                measured = Row(row.client, row.workload, row.concurrency, row.has_timeout and column not in (ALWAYS, EVERYSEC))
                new = Measurement(measured, contenders[row.client], seconds)
                table[row][column] = measurements.setdefault((measured, column), new)
    return table, list(measurements.values())


def ratios(cells, column, unit):
    return [ours / theirs for ours, theirs in zip(cells[OURS].figures[unit], cells[column].figures[unit], strict=True)]


def format_cell(cells, column, unit):
    if column not in cells:
        return ""
    median = statistics.median(cells[column].figures[unit])
    figure = f"{median:,.0f}" if median >= 100 else f"{median:.1f}"
    return figure if column == OURS else f"{figure} ({', '.join(f'{ratio:.2f}' for ratio in ratios(cells, column, unit))})"


def misses_target(row, cells):
    return row.target is not None and min(ratios(cells, ALWAYS, "jobs/s")) < row.target


def print_table(table, columns):
    lines = [["Workload", "Unit", *columns, "Target"], ["---"] * (len(columns) + 3)]
    for row, cells in table.items():
        target = f"{row.target}: {'missed' if misses_target(row, cells) else 'met'}" if row.target else ""
        for unit in cells[OURS].figures:
            lines.append([row.title, unit, *(format_cell(cells, column, unit) for column in columns), target])
    print("", *(f"| {' | '.join(line)} |" for line in lines), sep="\n")
    print(
        "\nThe peer is BullMQ for TypeScript and Celery for Python, on Redis with the given `appendfsync`. Figures are medians."
    )
    print("In parentheses is RaftQueue's figure divided by that column's, for each round. Targets apply to `always`.\n")


def main():
    parser = argparse.ArgumentParser(prog="compare.sh")
    parser.add_argument("--scratch", type=Path, required=True)
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--earlier")
    parser.add_argument("--only", default="")
    parser.add_argument("--quick", action="store_true")
    options = parser.parse_args()
    rows = [row for row in ROWS if options.only in row.title]
    if not rows:
        parser.error(f"no row has {options.only!r} in its title")
    rounds, seconds = (1, 0.5) if options.quick else (3, 1.5)

    nodes = Nodes(options.port)
    columns = {
        OURS: clients(nodes, options.scratch / "current"),
        ALWAYS: peers(Redis(options.port + 3), options.scratch),
        EVERYSEC: peers(Redis(options.port + 4), options.scratch),
    } | ({f"Clients of {options.earlier}": clients(nodes, options.scratch / "earlier")} if options.earlier else {})
    table, measurements = plan(rows, columns, seconds)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        for number in range(1, rounds + 1):
            started_at = time.monotonic()
            for measurement in measurements:
                measurement.add_round()
            print(f"Round {number} of {rounds} took {time.monotonic() - started_at:.0f} s.", flush=True)
    finally:
        for contenders in columns.values():
            for contender in contenders.values():
                contender.stop()
    print_table(table, columns)
    return 1 if not options.quick and any(misses_target(row, cells) for row, cells in table.items()) else 0


sys.exit(main())
