#!/usr/bin/env bash
# Runs a worker that has only source-generated JSON metadata against a node. Its build fails on any trimming or AOT warning.
# Usage: run.sh [--native]. --native publishes the worker with Native AOT, which needs gcc or clang. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
case "$*" in "" | --native) ;; *) echo "usage: run.sh [--native]" >&2 && exit 2 ;; esac
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  stop_dev
  wait
}

on_failure() { tail -n 30 "$scratch/worker.log"; }

prints() { await 120 grep -qsF -- "$1" "$scratch/worker.log"; } # prints TEXT

if [ "$*" = --native ]; then
  build=(publish -r "linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')" -o "$scratch/worker")
  worker=("$scratch/worker/AotWorker")
  jit=False
else
  build=(build)
  [ -z "${RAFTQUEUE_BUILT:-}" ] || build+=(--no-dependencies --no-incremental) # the tests' build analyzes the libraries
  worker=(dotnet tests/integration/aot/bin/Release/net11.0/AotWorker.dll)
  jit=True
fi
dotnet "${build[@]}" tests/integration/aot -c Release -v q -nologo -warnaserror -p:RunAnalyzers=true >"$scratch/build.log" 2>&1 ||
  abort "the worker builds without warnings" "$scratch/build.log"
publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
RaftQueue__Workers__images__Concurrency=7 \
  ConnectionStrings__queue="http://127.0.0.1:$port;MaxRetryDuration=00:02:00" "${worker[@]}" >"$scratch/worker.log" 2>&1 &
running+=($!)

check "reflection-based JSON is disabled" prints "reflection: False, JIT: $jit"
check "a queue's concurrency is read from configuration" prints "queue images with concurrency 7"
check "a derived job inherits its options, and has progress and a result" prints "Succeeded: images AotWorker.Crop 3 gpu 64-a.png"
check "a step's error is replayed after a sleep" prints "replayed: upload PermanentFailureException full 507"
check "a step returns a tuple" prints "tuple: out 7 99"
check "a type that loses data is rejected" prints "Receipt.Total cannot be restored"
check "a follow-up job runs" prints "notified: follow-up []"
check "a continuation reads the result" prints "notified: continued [Thumbnail { File = 64-a.png }]"
check "a declared schedule fires" prints "notified: scheduled []"
check "a client without a serializer context says what it needs" prints "Set the client's JsonSerializerOptions"
check "the worker stops on SIGTERM" stop_process "${running[-1]}"
unset 'running[-1]'
finish
