#!/usr/bin/env bash
# Tests which suites .ci/run selects, with --plan in a scratch repository, and that the table in suites.sh matches the files.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/.." || exit 1
. tests/scripts/suite.sh
# shellcheck disable=SC2046
unset CI_BASE $(git rev-parse --local-env-vars) # in a Git hook, these variables would point to the real repository
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test
clone="$scratch/clone"
output="$scratch/output"

on_failure() { sed 's/^/        /' "$output"; }

plan() { "$clone/.ci/run" --plan "$@" >"$output" 2>&1; }

runs() { local name && for name in "$@"; do grep -q "^run  *$name " "$output" || return 1; done; }

skips() { local name && for name in "$@"; do grep -q "^skip  *$name " "$output" || return 1; done; }

write() { mkdir -p "$(dirname "$1")" && echo "$RANDOM" >>"$1"; } # write FILE

commit() { git -C "$1" add --all && git -C "$1" commit --quiet --allow-empty --message change; } # commit REPOSITORY

change() { # change PATH…: resets the clone to its upstream branch, and commits each path separately
  local path
  git -C "$clone" reset --quiet --hard '@{upstream}' && git -C "$clone" clean --quiet -fd || return 1
  for path in "$@"; do write "$clone/$path" && commit "$clone" || return 1; done
}

selects() { # selects "PATH…" "SUITES THAT RUN" "SKIPPED SUITES"
  # shellcheck disable=SC2086
  change $1 && plan && runs $2 && skips $3
}

# shellcheck disable=SC2120 # `check` passes the arguments
plans_everything() { plan "$@" && diff "$scratch/all" <(grep -v '^==' "$output") >/dev/null; }

selects_everything() { change "$@" && plans_everything; } # selects_everything PATH…

plans_core() {
  plan "$@" && grep -q 'Simulation/run.sh 1$' "$output" && [ "$(awk '/^run/ { print $2 }' "$output" | xargs)" = \
    "plan format lint tests long-tests readme simulation failover partition conformance" ]
}

fresh_clone_runs_core() { change && plans_core; }

core_ignores_changes() { change Directory.Build.props && plans_core core; }

counts_uncommitted_files() {
  change && write "$clone/clients/python/new.py" && write "$clone/src/RaftQueue.Import/Old.cs" &&
    plan && runs python import && skips outbox && CI_BASE=HEAD plan && runs python import && skips outbox
}

counts_both_names_of_a_moved_file() {
  change docs/new.md && git -C "$clone" mv src/RaftQueue.Import/Old.cs docs && commit "$clone" &&
    plan && runs import && skips outbox
}

ignores_invalid_base() { change docs/new.md && CI_BASE=missing plans_everything; }

needs_upstream() {
  change docs/new.md && git -C "$clone" checkout --quiet --detach && plans_core && git -C "$clone" checkout --quiet -
}

all_ignores_changes() { change docs/new.md && plan all && runs tests dashboard kubernetes && skips memory; }

soak_runs_everything() { plan soak && runs tests dashboard memory && ! grep -qE '^skip|--short' "$output"; }

soak_runs_named_suites() { plan soak memory scale && runs memory scale && [ "$(grep -c ^run "$output")" -eq 2 ]; }

rejects() { plan "$@"; [ $? -eq 2 ]; }

# The benchmarks of competitors are run manually, and the script in .github only starts a container.
every_script_has_a_suite() {
  local script
  .ci/run --plan soak >"$scratch/soak" || return 1
  for script in $(git ls-files '*/run.sh' ':!tests/benchmarks/competitors' ':!.github'); do
    grep -qF " $script" "$scratch/soak" || echo "$script is not in .ci/suites.sh"
  done >"$output"
  [ ! -s "$output" ]
}

every_path_exists() (
  mode=all requested=()
  . .ci/plan.sh
  set -f
  # shellcheck disable=SC2048 # each value is a list of patterns
  for pattern in "${shared[@]}" "${independent[@]}" ${when_of[*]}; do
    [[ $pattern == @(always|soak) || -n $(git ls-files -- "$pattern" "$pattern/*") ]] || echo "no file matches $pattern"
  done >"$output"
  [ ! -s "$output" ]
)

git init --quiet "$scratch/origin" && cp -r .ci "$scratch/origin" && write "$scratch/origin/src/RaftQueue.Import/Old.cs" &&
  commit "$scratch/origin" && git clone --quiet "$scratch/origin" "$clone" && plan all ||
  abort "a repository is created" "$output"
grep -v '^==' "$output" >"$scratch/all"

check "a change to the state machine runs only the suites of the node" selects src/RaftQueue.Jobs/Job.cs \
  "format lint tests long-tests mutants simulation failover partition upgrade" "dashboard import outbox compose kubernetes memory"
check "a change to a document runs no fault suite" selects docs/internals/formats.md \
  "format lint tests" "simulation partition guides"
check "a change to a suite runs that suite" selects tests/integration/outbox/Order.cs outbox "import partition"
check "the changes of all commits count" selects "clients/python/a.py cluster-config/helm/a.yaml" "python kubernetes" typescript
check "uncommitted and untracked files count" counts_uncommitted_files
check "both names of a moved file count" counts_both_names_of_a_moved_file
for path in src/RaftQueue.Server/OpenApi/v1.json src/RaftQueue.Jobs/RaftQueue.Jobs.csproj Directory.Build.props \
  tests/scripts/suite.sh unknown/file docs-unknown; do
  check "a change to $path runs everything" selects_everything docs/new.md "$path"
done
check "a fresh clone runs the core" fresh_clone_runs_core
check "an invalid CI_BASE runs everything" ignores_invalid_base
check "a checkout without an upstream branch runs the core" needs_upstream
check "'all' runs every suite of CI" all_ignores_changes
check "'soak' runs every suite in its long form" soak_runs_everything
check "'soak' with names runs only those suites" soak_runs_named_suites
check "'core' runs the core, whatever has changed" core_ignores_changes
check "a change to the README's worker runs the README suite" selects samples/hello/Program.cs readme partition
check "an unknown suite is an error" rejects soak memory missing
check "an unknown mode is an error" rejects memory
check "every run.sh belongs to a suite" every_script_has_a_suite
check "every path in the table exists" every_path_exists
finish
