"""Checks that every internal link, anchor, image and script of a built site has a target. Usage: links.py DIRECTORY"""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links = set(), set()
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag, attrs):
        self.ids.update(value for name, value in attrs if name == "id")
        self.links.update(value for name, value in attrs if name in ("href", "src") and value)


files = {path for path in Path(sys.argv[1]).resolve().rglob("*") if path.is_file()}
pages = {path: Page(path) for path in sorted(files) if path.suffix == ".html"}
checked = broken = 0
for path, page in pages.items():
    for link in map(urlsplit, sorted(page.links)):
        if link.scheme or link.netloc:
            continue
        checked += 1
        target = (path.parent / unquote(link.path)).resolve() if link.path else path
        if target not in files or (link.fragment and target in pages and unquote(link.fragment) not in pages[target].ids):
            broken += 1
            print(f"{path}: {link.geturl()}")
print(f"{broken} of {checked} links on {len(pages)} pages are broken")
sys.exit(broken > 0 or checked == 0)
