#!/usr/bin/env python3
"""Lists the suites for .ci/run, and records their results under a hash of the product's sources.

Usage:
  suites.py hash                         prints the hash of everything that a release's artifacts are built from
  suites.py list TIER [NAME… | PART/N]   prints "NAME LANE" for the tier's suites, for some of them, or for every Nth
  suites.py pending                      does the same for the soak's suites that have not passed for this hash, and failed ones
  suites.py add NAME SECONDS EXIT-CODE   records a run, whose result files are in out/suites
  suites.py page                         writes the record into docs/internals/release-tests.md

The record is out/records/HASH.md. The page holds a copy, so that a soak can continue on another machine.
"""

import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

TIERS = ["core", "all", "soak"]
RELEASE_SOAK_MINUTES = 60
PAGE = Path("docs/internals/release-tests.md")
PRODUCT = """
    src clients/python/src clients/python/pyproject.toml clients/typescript/src clients/typescript/*.json
    clients/typescript/build.mjs cluster-config packaging Dockerfile .dockerignore docker-compose.cluster.yml Directory.*
    global.json :!*.md
"""
HEADER = "| Suite | Result | Duration | Checks | Fresh seeds | Failed runs before |\n| --- | --- | ---: | ---: | ---: | ---: |\n"

# The steps of .ci/run that are not in tests/suites, with their first tier, last tier and lane.
STEPS = {
    "analyzers": ("core", "all", "main"),
    "short-tests": ("core", "all", "alone"),
    "long-tests": ("core", "all", "alone"),
    "short-tests-x5": ("soak", "soak", "alone"),
    "long-tests-x5": ("soak", "soak", "alone"),
}


def all_suites():
    text = "".join(file.read_text() for file in Path("tests/suites").glob("*/*.cs"))
    pattern = r'Suite\("([^"]+)", Tier\.(\w+)(?:, LastTier = Tier\.(\w+))?(?:, Lane = Lane\.(\w+))?\)'
    found = sorted(re.findall(pattern, text))
    return STEPS | {name: (first.lower(), last.lower() or "soak", lane.lower() or "main") for name, first, last, lane in found}


def suites_of(tier):
    return [
        name for name, (first, last, _) in all_suites().items() if TIERS.index(first) <= TIERS.index(tier) <= TIERS.index(last)
    ]


def select(tier, *names):
    if len(names) == 1 and (match := re.fullmatch(r"([1-9]\d*)/(\d+)", names[0])) and int(match[1]) <= int(match[2]):
        return suites_of(tier)[int(match[1]) - 1 :: int(match[2])]
    if unknown := [name for name in names if name not in all_suites()]:
        sys.exit(f"unknown suite '{unknown[0]}'; the suites are: {' '.join(all_suites())}")
    return names or suites_of(tier)


def product_hash():
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *PRODUCT.split()]
    digest = hashlib.sha256()
    for name in sorted(set(subprocess.check_output(listing, text=True).split("\0"))):
        if Path(name).is_file():
            digest.update(name.encode() + b"\0" + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()[:16]


def record_path():
    return Path(f"out/records/{product_hash()}.md")


def read_record():
    """Returns the latest row of each suite. This machine's row is the latest, unless the page's has seen more failures."""
    record, page = record_path(), PAGE.read_text()
    text = (page if f"`{record.stem}`" in page else "") + (record.read_text() if record.exists() else "")
    rows = [line[2:-2].split(" | ") for line in text.splitlines() if re.match(r"\| \S+ \| (passed|FAILED) \|", line)]
    return {row[0]: row for row in sorted(rows, key=failures_until)}


def failures_until(row):
    return int(row[5] or 0) + (row[1] == "FAILED")


def add(name, seconds, exit_code):
    results = [ElementTree.parse(file).find(".//{*}Counters") for file in Path("out/suites").glob(f"{name}_*.trx")]
    total, passed = (sum(int(result.get(count)) for result in results) for count in ("total", "passed"))
    has_passed = exit_code == "0" and 0 < passed == total
    if has_passed and int(os.environ.get("SOAK_MINUTES") or RELEASE_SOAK_MINUTES) < RELEASE_SOAK_MINUTES:
        return  # A shortened soak is no evidence for a release.
    log = Path(f"out/suites/{name}.log")
    output = log.read_text(errors="replace") if log.exists() else ""
    checks = re.findall(r"^(\d+) passed, \d+ failed$", output, re.MULTILINE) or [passed]
    seeds = re.findall(r"^fresh seeds: (\d+)", output, re.MULTILINE) or [""]
    earlier = read_record().get(name)
    failures = failures_until(earlier) if earlier else 0
    duration = "{}:{:02}".format(*divmod(int(seconds), 60))
    row = [name, "passed" if has_passed else "FAILED", duration, str(checks[-1]), seeds[-1], str(failures or "")]
    record = record_path()
    record.parent.mkdir(parents=True, exist_ok=True)
    with record.open("a") as file:  # Lanes append at the same time.
        file.write(line_of(row))


def line_of(row):
    return f"| {' | '.join(row)} |\n"


def listed_suites(record):
    """Returns the suites of the soak, and any other that has run, so that the failure of a short form is not overlooked."""
    soak = suites_of("soak")
    return [name for name in all_suites() if name in soak or name in record]


def pending():
    record = read_record()
    return [name for name in listed_suites(record) if name not in record or record[name][1] != "passed"]


def write_page():
    record = read_record()
    suites = listed_suites(record)
    rows = "".join(line_of(record.get(name, [name, "not run", "", "", "", ""])) for name in suites)
    summary = f"{len(suites) - len(pending())} of {len(suites)} suites have passed for the sources `{product_hash()}`."
    introduction = PAGE.read_text().partition("## Results\n")[0]
    PAGE.write_text(f"{introduction}## Results\n\n{summary} Durations are minutes and seconds.\n\n{HEADER}{rows}")


def print_lanes(names):
    suites = all_suites()
    for name in names:
        print(name, suites[name][2])


match sys.argv[1:]:
    case ["hash"]:
        print(product_hash())
    case ["list", "core" | "all" | "soak", *_]:
        print_lanes(select(*sys.argv[2:]))
    case ["pending"]:
        print_lanes(pending())
    case ["add", _, _, _]:
        add(*sys.argv[2:])
    case ["page"]:
        write_page()
    case _:
        sys.exit(__doc__)
