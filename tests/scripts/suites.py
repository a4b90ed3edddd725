#!/usr/bin/env python3
"""Lists the suites for .ci/run, and records their results under a hash of the product's sources.

Usage:
  suites.py hash                         prints the hash of everything that a release's artifacts are built from
  suites.py list TIER [NAME… | PART/N]   prints "NAME LANE" for the tier's suites, for some of them, or for every Nth
  suites.py pending                      does the same for the soak's suites that have not passed for this hash, and failed ones
  suites.py add NAME SECONDS EXIT-CODE   records a run, whose result files are in out/suites
  suites.py report                       prints the latest result of each suite of the soak as a Markdown table

The record is out/records/HASH.md. With a copy of that file, a soak can continue on another machine.
"""

import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

TIERS = ["core", "all", "soak", "weekly"]
RELEASE_SOAK_MINUTES = 60
PRODUCT = """
    src clients/python/src clients/python/pyproject.toml clients/typescript/src clients/typescript/*.json
    clients/typescript/build.mjs cluster-config packaging Dockerfile .dockerignore docker-compose.cluster.yml Directory.*
    global.json package.json :!*.md
"""
HEADER = "| Suite | Result | Duration | Checks | Fresh seeds | Failed runs before |\n| --- | --- | ---: | ---: | ---: | ---: |\n"

# The steps of .ci/run that are not in tests/suites, with their first tier, last tier and lane.
STEPS = {
    "analyzers": ("core", "all", "main"),
    "short-tests": ("core", "all", "alone"),
    "long-tests": ("core", "all", "alone"),
    "short-tests-x5": ("soak", "weekly", "alone"),
    "long-tests-x5": ("soak", "weekly", "alone"),
}

# Weekly suites that the soak also runs if their subject has changed since the previous release. Each entry has these suites, the
# short forms that they replace, and the paths of the subject.
SUBJECTS = [
    (
        "overload-long overload-https overload-large",
        "overload-once",
        "src/RaftQueue.Server/Hosting/Admission src/RaftQueue.Server/Hosting/Connections jepsen-style-tests/faults/overload",
    ),
    ("previous-logs-long", "previous-logs", "src/RaftQueue.Jobs src/RaftQueue.Pages src/RaftQueue.MessagePack"),
    ("kubernetes-long", "kubernetes", "cluster-config/helm docs/operations/kubernetes.md jepsen-style-tests/faults/kubernetes"),
    ("systemd-long", "systemd", "cluster-config/systemd docs/operations/three-machines.md jepsen-style-tests/faults/systemd"),
    (
        "programs temporal",
        "",
        """src/RaftQueue.Client/Resuming src/RaftQueue.Client/Workers/RunningJob.Resuming.cs src/RaftQueue.Jobs/LongJobs
        clients/python/src/raftqueue/_resuming clients/typescript/src/worker/resume
        tests/integration/conformance/driver/programs""",
    ),
]


def all_suites():
    text = "".join(file.read_text() for file in Path("tests/suites").glob("*/*.cs"))
    pattern = r'Suite\("([^"]+)", Tier\.(\w+)(?:, LastTier = Tier\.(\w+))?(?:, Lane = Lane\.(\w+))?\)'
    found = sorted(re.findall(pattern, text))
    return STEPS | {name: (first.lower(), last.lower() or "weekly", lane.lower() or "main") for name, first, last, lane in found}


def suites_of(tier):
    suites = all_suites()
    names = {name for name, (first, last, _) in suites.items() if TIERS.index(first) <= TIERS.index(tier) <= TIERS.index(last)}
    for long_forms, short_forms, paths in SUBJECTS:
        if tier == "soak" and has_changed(paths.split()):
            names = names.difference(short_forms.split()).union(long_forms.split())
    return [name for name in suites if name in names]


def has_changed(paths):
    """Compares with the previous release, apart from its version number. A clone without that commit counts as changed."""
    previous, commit = re.search(r"^(\d\S+) (\w+)$", Path("tests/previous-release.txt").read_text(), re.MULTILINE).groups()
    current = re.search("<Version>(.+)</Version>", Path("Directory.Build.props").read_text())[1]
    ignored = [f"-I{version}".replace(".", r"\.") for version in (previous, current)]
    diff = subprocess.run(["git", "diff", *ignored, commit, "--", *paths], stdout=subprocess.PIPE)
    return diff.returncode != 0 or diff.stdout != b""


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
    """Returns the latest row of each suite."""
    record = record_path()
    rows = [line[2:-2].split(" | ") for line in record.read_text().splitlines()] if record.exists() else []
    return {row[0]: row for row in rows}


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
    failures = int(earlier[5] or 0) + (earlier[1] == "FAILED") if earlier else 0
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


def print_report():
    record = read_record()
    suites = listed_suites(record)
    rows = "".join(line_of(record.get(name, [name, "not run", "", "", "", ""])) for name in suites)
    summary = f"{len(suites) - len(pending())} of {len(suites)} suites have passed for the sources `{product_hash()}`."
    print(f"{summary} Durations are minutes and seconds.\n\n{HEADER}{rows}", end="")


def print_lanes(names):
    suites = all_suites()
    for name in names:
        print(name, suites[name][2])


match sys.argv[1:]:
    case ["hash"]:
        print(product_hash())
    case ["list", tier, *_] if tier in TIERS:
        print_lanes(select(*sys.argv[2:]))
    case ["pending"]:
        print_lanes(pending())
    case ["add", _, _, _]:
        add(*sys.argv[2:])
    case ["report"]:
        print_report()
    case _:
        sys.exit(__doc__)
