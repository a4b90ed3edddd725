"""Adds each page's headings to docfx's search index, so that a section about a term ranks above pages that only mention it.

Usage: keywords.py SITE-DIRECTORY
"""

import html
import json
import re
import sys
from pathlib import Path

site = Path(sys.argv[1])
index = json.loads((site / "index.json").read_text("utf-8"))
for path, entry in index.items():
    if path.startswith("docs/"):
        headings = re.findall(r"<h[1-3]\b.*?</h[1-3]>", (site / path).read_text("utf-8"))
        entry["keywords"] = html.unescape(re.sub("<[^>]*>", "", " ".join(headings)))
(site / "index.json").write_text(json.dumps(index), "utf-8")
