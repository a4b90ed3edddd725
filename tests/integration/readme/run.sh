#!/usr/bin/env bash
# Runs the README's commands in the source tree, as written. They get a loopback interface and a ./.raftqueue of their own, so a
# development cluster on this machine is not affected. Commands that start a suite are not repeated: this script checks that CI
# runs them. The compose suite runs the Docker commands.
#
# Needs root, curl, jq and restored packages. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/markdown.sh
output="$scratch/output"
sections=("Run it" "Enqueue and handle a job" "Call the HTTP API" "Run it with Docker Compose" "Run the partition and failover suites")

on_failure() { tail -30 "$output" | sed 's/^/        /'; }

commands_of() { shell_blocks README.md "$1" | sed 's/  *# .*//'; } # commands_of HEADING

quoted_after() { grep -oP "$1 \`\K[^\`]+" README.md; } # quoted_after TEXT: prints the code span that follows the text

has_data_directory=false
[ ! -d .raftqueue ] || has_data_directory=true
clean_up() { $has_data_directory || rmdir .raftqueue; }
mkdir -p .raftqueue

# The PID namespace ends every process that the commands leave behind. A reader may paste the requests more than once.
requests_work() {
  local requests worker greeting
  worker="$(quoted_after "Start it with")" && greeting="$(quoted_after "it prints")" || return 1
  requests="$(shell_blocks README.md "Call the HTTP API" | with_expectations)" || return 1
  unshare --mount --net --pid --fork --kill-child --mount-proc timeout 900 bash -eo pipefail -c "
    ip link set lo up
    mount -t tmpfs none .raftqueue
    $(commands_of "Run it" | head -1) &
    until curl -fs http://127.0.0.1:8001/healthz/ready; do kill -0 \$!; sleep 0.2; done
    $worker &
    SECONDS=0
    until curl -fs http://127.0.0.1:8001/v1/jobs?state=succeeded | jq -e '.jobs[0]' >/dev/null; do
      kill -0 \$!; ((SECONDS < 300)); sleep 0.5
    done
    grep -qxF '$greeting' $output
    $requests
    $requests" >"$output" 2>&1 </dev/null
}

shows_the_sample() {
  local page
  for page in README.md docs/README.md docs/guides/csharp.md; do
    awk '/^```/ { if (inside) exit; inside = ($0 == "```csharp"); next } inside' "$page" |
      diff - samples/hello/Program.cs >"$output" || return 1
  done
}

ci_runs_the_tests() {
  commands_of "Run it" | tail -n +2 | tee "$output" | { read -r command && ! read -r && grep -qF " $command --no-build " .ci/run; }
}

ci_runs_the_suites() {
  local command commands
  commands="$(commands_of "Run the partition and failover suites")" || return 1
  while read -r command; do
    grep -A1 -E 'Tier.(Core|All)' tests/suites/Scripts/FaultSuites.cs | grep -qF "(\"$command\"" ||
      echo "CI does not run $command"
  done <<<"$commands" >"$output"
  [ ! -s "$output" ]
}

quotes_the_failover_report() {
  sed -n 's/^    ok      //p' README.md >"$output" && [ -s "$output" ] &&
    ! grep -vxFf <(grep -oP 'new\("\K[^"]+' jepsen-style-tests/faults/failover/Checkers/Promise.cs) "$output"
}

has_no_other_commands() {
  diff <(awk '/^## / { heading = substr($0, 4) } /^```./ { print heading }' README.md | sort -u) \
    <(printf '%s\n' "${sections[@]}" | sort) >"$output"
}

is_short() { wc -l <README.md >"$output" && [ "$(cat "$output")" -le 130 ]; }

check "the README, the quick start and the C# guide begin with the sample" shows_the_sample
check "the cluster starts, and the C# program and the commands print what the README says" requests_work
check "CI runs the README's test command" ci_runs_the_tests
check "CI runs the README's suites" ci_runs_the_suites
check "the README quotes the failover suite's promises" quotes_the_failover_report
check "every section with commands is tested" has_no_other_commands
check "the README has at most 130 lines" is_short
finish
