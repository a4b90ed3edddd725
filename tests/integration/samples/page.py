"""Reads docs/use-cases.md, except the section about Kafka, which the outbox suite runs.

It also omits the subsections "In LANGUAGE: …". With --languages before the command, it reads only those.

page.py block LANGUAGE TEXT   prints the only block in this language that contains the text
page.py blocks LANGUAGE       prints all blocks in this language
page.py excerpts              fails unless each paragraph of code is in the sample that was last linked before it
"""

import re
import sys
from pathlib import Path

DOCS = Path(__file__).parents[3] / "docs"
TEXT = (DOCS / "use-cases.md").read_text(encoding="utf-8")
LANGUAGE_SECTION = re.compile(r"(?ms)^### In \w+: .*?(?=^##)")
if sys.argv[1:2] == ["--languages"]:
    del sys.argv[1]
    PAGE = "".join(LANGUAGE_SECTION.findall(TEXT))
else:
    PAGE = re.sub(r"(?ms)^## From a database table to Kafka$.*?(?=^## )", "", LANGUAGE_SECTION.sub("", TEXT))
BLOCKS = list(re.finditer(r"(?ms)^```(\w*)\n(.*?)^```$", PAGE))


def without_indentation(code):
    return "\n" + "\n".join(line.strip() for line in code.splitlines()) + "\n"


def check_excerpts():
    for block in BLOCKS:
        if block[1] in ("sh", "bash", "text"):
            continue
        sample = re.findall(r"\]\((\.\./samples/[^)]+)\)", PAGE[: block.start()])[-1]
        code = without_indentation((DOCS / sample).read_text(encoding="utf-8"))
        for paragraph in block[2].split("\n\n"):
            if without_indentation(paragraph) not in code:
                sys.exit(f"{sample} does not contain:\n{paragraph}")


match sys.argv[1:]:
    case ["block", language, text]:
        found = [block[2] for block in BLOCKS if block[1] == language and text in block[2]]
        if len(found) != 1:
            sys.exit(f"{len(found)} {language} blocks contain {text!r}.")
        print(found[0], end="")
    case ["blocks", language]:
        print(*(block[2] for block in BLOCKS if block[1] == language), sep="", end="")
    case ["excerpts"]:
        check_excerpts()
    case _:
        sys.exit(__doc__)
