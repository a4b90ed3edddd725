#!/usr/bin/env bash
# Checks the code that is not C#: Prettier for all JavaScript and TypeScript, the TypeScript compiler for the dashboard, and Ruff
# for all Python. With --fix, it first formats the code and applies Ruff's safe fixes.
#
# Usage: lint.sh [--fix]. Needs node, npm, and either ruff or micromamba, which installs Ruff in out/tools.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
case "$*" in "" | --fix) ;; *) echo "usage: lint.sh [--fix]" >&2 && exit 2 ;; esac
. tests/scripts/suite.sh
ruff_version=0.16.9
ruff_prefix="$PWD/out/tools/ruff-$ruff_version"
scripts='**/*.{js,cjs,mjs,ts}'
export PATH="$PWD/clients/typescript/node_modules/.bin:$ruff_prefix/bin:$PATH" RUFF_NO_CACHE=true

on_failure() { head -n 60 "$scratch/output"; }

quietly() { "$@" >"$scratch/output" 2>&1; }

quietly tests/scripts/node-tools.sh || abort "npm installs Prettier and TypeScript" "$scratch/output"

# Versions of Ruff format differently, so another version on the PATH is used only if the pinned one cannot be installed.
if [ "$(ruff --version 2>/dev/null)" != "ruff $ruff_version" ] && command -v micromamba >/dev/null; then
  quietly micromamba create -y -q -p "$ruff_prefix" --override-channels -c conda-forge "ruff=$ruff_version" ||
    abort "micromamba installs Ruff" "$scratch/output"
  hash -r
fi
command -v ruff >/dev/null || abort "Ruff $ruff_version is on the PATH, or micromamba installs it"

# The checks below report whatever these commands cannot fix.
if [ "$*" = --fix ]; then
  prettier --write --list-different "$scripts"
  ruff check --fix-only --quiet
  ruff format --quiet
fi

check "JavaScript and TypeScript are formatted (make format)" quietly prettier --check "$scripts"
check "the dashboard has no type errors" quietly tsc --project tests/integration/dashboard
check "Python is formatted (make format)" quietly ruff format --check
check "Python passes Ruff's rules" quietly ruff check
finish
