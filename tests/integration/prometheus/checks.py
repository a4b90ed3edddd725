"""The checks of PrometheusTests that parse JSON or Markdown. Each prints what is wrong and exits with 1.

Usage: checks.py PROMETHEUS-URL CHECK [ARGUMENT...], from the repository root.
"""

import json
import math
import re
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

DASHBOARD = json.loads(Path("cluster-config/grafana/raftqueue.json").read_text())
RUNBOOKS = Path("docs/operations/runbooks.md")
VARIABLES = {"$cluster": "production", "$queue": ".*", "$__rate_interval": "5m"}
OPERATORS = {"and", "or", "unless", "offset"}


def api(path, **parameters):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"{sys.argv[1]}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=60) as response:
            return json.load(response)["data"]
    except urllib.error.HTTPError as error:
        sys.exit(f"{path} {parameters}: {error.read().decode()}")


def rules():
    return [rule for group in api("rules")["groups"] for rule in group["rules"]]


def expand(query):
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    return query


def panel_queries():
    return [expand(target["expr"]) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


def metric_names(query):
    """Returns the identifiers that remain without label matchers, label lists, ranges, functions and operators."""
    query = re.sub(r"\{[^}]*\}|\[[^]]*\]|\b(by|without|on|ignoring) *\([^)]*\)", " ", query)
    return set(re.findall(r"\b[a-z_]\w*\b(?!\s*\()", query)) - OPERATORS


def metrics():
    """Every metric that a rule or a panel names exists."""
    queries = [rule["query"] for rule in rules()] + panel_queries()
    existing = set(api("label/__name__/values"))
    for query in queries:
        names = metric_names(query)
        if not names:
            yield f"no metric in {query}"
        yield from (f"missing metric: {name}" for name in names - existing)


def dashboard():
    """Every panel query returns numbers, and every variable has values."""
    for query in panel_queries():
        values = [float(series["value"][1]) for series in api("query", query=query)["result"]]
        if not values or not all(map(math.isfinite, values)):
            yield f"{values} from {query}"
    for variable in DASHBOARD["templating"]["list"]:
        if variable["type"] == "query":
            selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", expand(variable["query"])).groups()
            if not api(f"label/{label}/values", **{"match[]": selector}):
                yield f"no values from {variable['query']}"


def evaluated():
    """Every rule was evaluated without an error."""
    return (f"{rule['name']}: {rule['health']} {rule.get('lastError', '')}" for rule in rules() if rule["health"] != "ok")


def returns(query):
    if not api("query", query=query)["result"]:
        yield f"no result from {query}"


def tested():
    """Every alert has a test in which it fires and one in which it does not."""
    tests = "".join(file.read_text() for file in Path(__file__).parent.glob("*.test.yml"))
    for name in (rule["name"] for rule in rules()):
        if f"- alertname: {name}\n" not in tests or not re.search(rf"alertname: {name},.*exp_alerts: \[\]", tests):
            yield f"{name} lacks a test"


def runbooks():
    """Every alert links to a runbook that names it."""
    sections = {}
    for section in RUNBOOKS.read_text().split("\n## ")[1:]:
        anchor = section.splitlines()[0].lower().replace(".", "").replace(" ", "-")
        sections[f"{RUNBOOKS}#{anchor}"] = section
    for rule in rules():
        if f"`{rule['name']}`" not in sections.get(rule["annotations"]["runbook"], ""):
            yield f"{rule['name']} has no runbook"


def bounds():
    """Every bound that the nodes export has a row in the runbooks."""
    return (f"no row for {name}" for name in api("label/bound/values") if f"`{name}`" not in RUNBOOKS.read_text())


def commands(program):
    """The subcommands and options of every raftqueue command in the runbooks appear in the program's help."""
    options = {}
    for command in re.findall(r"`raftqueue ([^`|]*)", RUNBOOKS.read_text()):
        subcommand = re.match(r"[a-z]+( [a-z][a-z-]*(?!\S))*", command).group()
        options.setdefault(subcommand, set()).update(re.findall(r"--[a-z-]+", command))
    for subcommand, used in options.items():
        text = subprocess.run([program, *subcommand.split(), "--help"], capture_output=True, text=True).stdout
        if not re.search(rf"Usage:\s+raftqueue .*\b{subcommand.split()[-1]}\b", text):
            yield f"no command raftqueue {subcommand}"
        yield from (f"raftqueue {subcommand} has no {option}" for option in used - set(re.findall(r"--[a-z-]+", text)))


CHECKS = {check.__name__: check for check in (metrics, dashboard, evaluated, returns, tested, runbooks, bounds, commands)}
sys.exit("\n".join(sorted(set(CHECKS[sys.argv[2]](*sys.argv[3:])))) or 0)
