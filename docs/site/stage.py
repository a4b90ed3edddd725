"""Copies the documentation, and everything that it links to, into the directory that docfx reads.

A linked source file or folder becomes a page that shows its contents, so the site does not depend on a hosted repository.

Usage, from the repository root: stage.py DIRECTORY
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

# Code blocks and code spans are matched first, so that text in them is never treated as a link.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|\]\((?P<path>[^):# ]+)(?P<anchor>#[^) ]+)?\)", re.MULTILINE | re.DOTALL)
# Labeled examples are readable in a repository browser, unlike docfx's syntax for tabs.
EXAMPLE = re.compile(r"^\*\*(C#|Python|TypeScript)\*\*\n\n(```(\w+)\n(?:(?!```).*\n)*```\n)\n?", re.MULTILINE)
EXAMPLES = re.compile(f"(?:{EXAMPLE.pattern})+", re.MULTILINE)
NOT_SEARCHED = "---\n_noindex: true\n---\n\n"


def resolve(page: Path, link: str) -> Path:
    target = (page.parent / link).resolve().relative_to(Path.cwd())
    if not target.exists():
        sys.exit(f"{page}: {link} does not exist")
    return target / "README.md" if (target / "README.md").exists() else target


def staged_path(path: Path) -> Path:
    if path == Path("README.md"):
        return Path("index.md")
    visible = Path(*(part.lstrip(".") for part in path.parts))  # docfx and many web servers skip hidden files.
    return visible if path.suffix in (".md", ".png", ".svg") else Path("source", f"{visible}.md")


def source_page(path: Path) -> str:
    if path.is_dir():
        language, text = "text", subprocess.check_output(["git", "ls-files"], cwd=path, encoding="utf-8")
    else:
        language, text = path.suffix[1:] or "text", path.read_text("utf-8")
    fence = "```" + max(re.findall("`+", text), key=len, default="")
    return f"{NOT_SEARCHED}# `{path}`\n\n{fence}{language}\n{text.rstrip()}\n{fence}\n"


def as_tabs(examples: re.Match[str]) -> str:
    return EXAMPLE.sub(r"# [\1](#tab/\3)\n\n\2\n", examples[0]) + "---\n\n"


def markdown_page(page: Path, pending: list[Path]) -> str:
    """Returns the page with links to the staged files, and adds the links' targets to `pending`."""

    def rewrite(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = resolve(page, match["path"])
        pending.append(target)
        return f"]({os.path.relpath(staged_path(target), staged_path(page).parent)}{match['anchor'] or ''})"

    return EXAMPLES.sub(as_tabs, CODE_OR_LINK.sub(rewrite, page.read_text("utf-8")))


def main(directory: Path) -> None:
    toc = Path("docs/toc.yml")
    listed = {resolve(toc, link) for link in re.findall(r"^[ -]*href: (\S+)", toc.read_text("utf-8"), re.MULTILINE)}
    if missing := set(Path("docs").rglob("*.md")) - listed:
        sys.exit(f"Add these pages to {toc}: {', '.join(sorted(map(str, missing)))}")

    listed.add(Path("README.md"))
    pending, staged = list(listed), set()
    while pending:
        path = pending.pop()
        if path in staged:
            continue
        staged.add(path)
        destination = directory / staged_path(path)
        destination.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix in (".png", ".svg"):
            shutil.copy(path, destination)
        elif path.suffix == ".md":
            destination.write_text(("" if path in listed else NOT_SEARCHED) + markdown_page(path, pending), "utf-8")
        else:
            destination.write_text(source_page(path), "utf-8")
    (directory / toc).write_text(toc.read_text("utf-8").replace("../.github/", "../github/"), "utf-8")  # See staged_path.
    shutil.copy("docs/site/toc.yml", directory)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
