#!/usr/bin/env bash
# Checks the code that is not C#: Prettier for all JavaScript and TypeScript, Oxlint for the files that .oxlintignore does not
# list, the TypeScript compiler for the dashboard, Ruff for all Python, ShellCheck for the shell scripts, and actionlint for the
# workflows. With --fix, it first formats the code and applies Ruff's safe fixes.
#
# Usage: lint.sh [--fix]. Needs git, node, npm, and either the last three tools or micromamba, which installs them in out/tools.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
case "$*" in "" | --fix) ;; *) echo "usage: lint.sh [--fix]" >&2 && exit 2 ;; esac
. tests/scripts/suite.sh
scripts='**/*.{js,cjs,mjs,ts}'
export PATH="$PWD/clients/typescript/node_modules/.bin:$PATH" RUFF_NO_CACHE=true

on_failure() { head -n 60 "$scratch/output"; }

quietly() { "$@" >"$scratch/output" 2>&1; }

quietly tests/scripts/node-tools.sh || abort "npm installs Prettier, Oxlint and TypeScript" "$scratch/output"

# Findings differ between versions, so another version on the PATH is used only if the pinned one cannot be installed.
require_tool() { # require_tool NAME VERSION
  local prefix="$PWD/out/tools/$1-$2"
  PATH="$prefix/bin:$PATH"
  if ! [[ $("$1" --version 2>/dev/null) =~ (^|[ v])"$2"($|[[:space:]]) ]] && command -v micromamba >/dev/null; then
    quietly micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "$1=$2" ||
      abort "micromamba installs $1" "$scratch/output"
  fi
  command -v "$1" >/dev/null || abort "$1 $2 is on the PATH, or micromamba installs it"
}

# A file without a shebang is checked as part of the scripts that source it, because they share variables.
check_shell_scripts() {
  git ls-files '*.sh' .ci/run | xargs awk 'FNR == 1 && /^#!/ { print FILENAME }' |
    xargs shellcheck --check-sourced --format gcc | sort -u
}

lint_new_scripts() { oxlint --ignore-path .oxlintignore --no-error-on-unmatched-pattern --format unix; }

# Oxlint also succeeds if its settings exclude every file, so it must find the mistakes in a new test and a new source file.
finds_mistakes() (
  mkdir -p "$scratch"/clients/typescript/{src,test} && cp .oxlintrc.json .oxlintignore "$scratch" && cd "$scratch" || exit
  echo 'misspelled();' >clients/typescript/test/new.test.mjs
  echo 'export const value: any = 1;' | tee clients/typescript/src/{new,index}.ts
  ! lint_new_scripts >mistakes && cat mistakes &&
    grep -q 'new.test.mjs.*no-undef' mistakes && grep -q 'new.ts.*no-explicit-any' mistakes && ! grep -q index.ts mistakes
)

require_tool ruff 0.16.9
require_tool shellcheck 0.11.0
require_tool actionlint 1.7.12

# The checks below report whatever these commands cannot fix.
if [ "$*" = --fix ]; then
  prettier --write --list-different "$scripts"
  ruff check --fix-only --quiet
  ruff format --quiet
fi

check "JavaScript and TypeScript are formatted (make format)" quietly prettier --check "$scripts"
check "new JavaScript and TypeScript files pass Oxlint" quietly lint_new_scripts
check "Oxlint finds mistakes in new files, and skips the listed ones" quietly finds_mistakes
check "the dashboard has no type errors" quietly tsc --project tests/integration/dashboard
check "Python is formatted (make format)" quietly ruff format --check
check "Python passes Ruff's rules" quietly ruff check
check "the shell scripts pass ShellCheck" quietly check_shell_scripts
check "the workflows pass actionlint" quietly actionlint
finish
