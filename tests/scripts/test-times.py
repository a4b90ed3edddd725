#!/usr/bin/env python3
"""Prints the time of each test project and of the 30 slowest tests. The cases of a theory count as one test.

Usage: dotnet test -c Release --logger trx --results-directory DIRECTORY; tests/scripts/test-times.py DIRECTORY
"""

import sys
from collections import Counter
from datetime import datetime
from pathlib import Path
from xml.etree import ElementTree

projects, tests = Counter(), Counter()
for file in Path(sys.argv[1]).glob("*.trx"):
    run = ElementTree.parse(file)
    method = run.find(".//{*}TestMethod")
    if method is None:
        continue
    start, finish = (datetime.fromisoformat(run.find("{*}Times").get(name)[:19]) for name in ("start", "finish"))
    projects[Path(method.get("codeBase")).stem] = (finish - start).total_seconds()
    for result in run.iterfind(".//{*}UnitTestResult"):
        hours, minutes, seconds = map(float, result.get("duration", "0:0:0").split(":"))
        tests[result.get("testName").split("(")[0]] += 3600 * hours + 60 * minutes + seconds

for title, times in (("projects", projects.most_common()), ("slowest tests", tests.most_common(30))):
    print(f"seconds  {title}")
    for name, seconds in times:
        print(f"{seconds:7.1f}  {name}")
