# Shared by the suites that run the real program; source it from the repository root. Counts checks and prints the total.
# A suite may define clean_up, which stops what the suite started, and on_failure, which prints diagnostics after a failed check.
set -uo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
scratch="$(mktemp -d)"
passed=0
failed=0

clean_up() { :; }

on_failure() { :; }

check() { # check NAME COMMAND…
  local name="$1"
  shift
  if "$@"; then
    passed=$((passed + 1))
    echo "ok      $name"
  else
    failed=$((failed + 1))
    echo "FAILED  $name"
    on_failure
  fi
}

interrupted() { # interrupted EXIT-CODE
  trap '' INT TERM
  clean_up
  rm -rf "$scratch"
  exit "$1"
}
trap 'interrupted 130' INT
trap 'interrupted 143' TERM

finish() {
  clean_up
  [ "$failed" -eq 0 ] && rm -rf "$scratch" || echo "see $scratch"
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit $?
}

abort() { # abort CHECK-NAME [LOG-FILE]: counts a failed check and ends the suite
  echo "FAILED  $1"
  failed=$((failed + 1))
  [ ! -f "${2:-}" ] || tail -20 "$2"
  finish
}

# Test runners succeed although they have skipped tests. This knows the summaries of unittest, pytest and Node.js.
skips_nothing() { # skips_nothing OUTPUT-FILE
  [ -s "$1" ] && ! grep -E '^(OK|FAILED) .*skipped=|^\S+ (skipped|todo) [1-9][0-9]*$|\b[0-9]+ skipped.* in [0-9.]+s' "$1"
}

await() { # await SECONDS COMMAND…: retries the command until it succeeds or the timeout expires
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 0.2
  done
}

publish() { # publish DIRECTORY
  tests/scripts/publish.sh "$1" >"$scratch/publish.log" 2>&1 || abort "the program is published" "$scratch/publish.log"
}

stop_process() { # stop_process PID: sends SIGTERM and waits for the process to exit
  kill "$1" 2>/dev/null && wait "$1" 2>/dev/null
}
