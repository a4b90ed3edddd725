#!/usr/bin/env bash
# Fills a real three-process cluster with scheduled jobs and measures their size, the cost of leasing and rescheduling them, a
# million jobs that become due together, restarts with and without load, replacing a lost node with an empty one, and purging all
# jobs. Also runs a small cluster under large requests. Times are printed but not checked. The suite checks the job counts, the
# resident memory against the budget, and the data directory before the purge.
#
# Options: --jobs N (1000000), --few N (100000), --budget MiB (1024), --rate N (10000), --seconds N (60),
# --same-second N (1000000; 0 skips that part), --port N.
# --memory-limit MiB runs each node in a new control group with that limit, which also bounds its page cache. It needs root.
# --iops N gives each node an emulated network disk (networkdisk.c) with that many reads per second. It needs gcc.
# --recovery only restarts and replaces a node while --rate jobs per second are rescheduled, and checks that no election occurs.
# --earlier EXECUTABLE only compares with that build on the emulated disk: a restart, rescheduling, a backup, a search and a
# transfer, with 3 million jobs. It takes four minutes, and needs a quiet machine.
# --lists EXECUTABLE only compares with that build the CPU time of pages, and of finding and cancelling by key and group.
# --schedules only creates --few and --jobs schedules on single nodes, prints the time and memory for that, and checks that a page
# by prefix or queue costs at most 1.5 times as much CPU time among the many.
# --purge runs only a one-minute measurement: with state five times the budget (16 MiB by default), it checks that a purge raises
# the p99 of enqueues into another queue at most five times. It needs a quiet machine.
# --search runs only a one-minute measurement: it checks that a search by payload text through --jobs jobs (at least 100000)
# reports its progress and at most doubles the p99 of enqueues. Add --budget 32 for state larger than memory. It needs a quiet
# machine.
# --compare N first measures the size of N such jobs in Redis and PostgreSQL (compare.sh; needs redis-server and postgresql).
# --keep DIR saves the output, the nodes' logs and one sample of GET /v1/cluster per second (many/clusterN.jsonl), but no data.
# In CI, the default is a short run. Ends with "N passed, N failed".
set -uo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
[ $# -gt 0 ] || [ "${CI:-}" != true ] || set -- --jobs 200000 --few 200000 --budget 64 --rate 2000 --seconds 5 --same-second 50000
keep=""
compare=""
emulates=false
options=()
while [ $# -gt 0 ]; do
  case "$1" in
    --keep) keep="$2"; shift 2 ;;
    --compare) compare="$2"; shift 2 ;;
    --earlier) options+=("$1" "$(realpath "$2")"); emulates=true; shift 2 ;;
    --lists) options+=("$1" "$(realpath "$2")"); shift 2 ;;
    --iops) options+=("$1" "$2"); emulates=true; shift 2 ;;
    *) options+=("$1"); shift ;;
  esac
done
if [ -n "$keep" ]; then
  mkdir -p "$keep"
  work="$(cd "$keep" && pwd)"
  options+=(--samples)
  trap 'rm -rf "$work"/{few,large,many,purge,search,recovery,seed,turn,lists/*}/node? "$work"/build "$work"/program' EXIT
  exec > >(tee "$work/output.txt")
else
  work="$(mktemp -d)"
  trap 'rm -rf "$work"' EXIT
fi
cd "$(dirname "$0")" || exit 1
{ dotnet build -c Release -v q -nologo RaftQueue.Scale.csproj \
  && { ! $emulates || gcc -shared -fPIC -O2 -Wall -o "$work/networkdisk.so" networkdisk.c; } \
  && ../../scripts/publish.sh "$work/program"; } >"$work/build" 2>&1 \
  || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
if [ -n "$compare" ]; then ./compare.sh "$compare" || { echo "0 passed, 1 failed"; exit 1; }; fi
bin/Release/net11.0/RaftQueue.Scale "$work/program/raftqueue" "$work" ${options[@]+"${options[@]}"}
