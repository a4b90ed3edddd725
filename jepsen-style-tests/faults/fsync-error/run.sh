#!/usr/bin/env bash
# Checks that an error from fdatasync or fsync stops the log: the affected entries are not reported as durable, the sync is not
# retried, and a restart recovers every entry that was reported. Errors are injected by an LD_PRELOAD shim and, if strace is
# installed and allowed to trace, into the system call itself. Direct writes are tested in the same way, and on tmpfs and
# overlayfs. Needs gcc, and root or user namespaces for the mounts. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
passed=0
failed=0

check() { # check NAME COMMAND…
  local name="$1"
  shift
  if "$@"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAILED: $name"
  fi
}

finish() {
  echo "$passed passed, $failed failed"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit $?
}

last_reported() { sed -n 's/^reported \([0-9][0-9]*\)$/\1/p' "$1" | tail -n 1; }

recovered() { sed -n 's/^recovered \([0-9]*\) corruption none$/\1/p' "$1"; }

# Restarts the log without faults and checks that no reported entry is missing.
check_after() { # check_after NAME DIRECTORY OUTPUT-OF-FAILED-RUN INITIAL-ENTRIES
  local before
  before="$(last_reported "$3")"
  dotnet "$program" "$2" 1 >"$work/after"
  check "$1: a restart succeeds" [ $? -eq 0 ]
  check "$1: reported entries are recovered" [ "$(recovered "$work/after" | grep . || echo -1)" -ge "${before:-$4}" ]
}

../../../tests/scripts/build.sh . >"$work/build" 2>&1 || { cat "$work/build"; failed=1; finish; }
program="$PWD/bin/Release/net10.0/RaftQueue.FsyncError.dll"
gcc -shared -fPIC -O1 -o "$work/failsync.so" failsync.c -ldl || { failed=1; finish; }

dotnet "$program" "$work/control" 20 >"$work/out"
check "control: a run without faults succeeds" [ $? -eq 0 ]
check "control: all entries are reported" [ "$(last_reported "$work/out")" = 20 ]

for errno in 5 28 122; do
  for at in 1 4 9; do
    directory="$work/preload-$errno-$at"
    dotnet "$program" "$directory" 10 >/dev/null
    LD_PRELOAD="$work/failsync.so" FAILSYNC_CALL=fdatasync FAILSYNC_AT="$((at + 9))" FAILSYNC_ERRNO="$errno" \
      dotnet "$program" "$directory" 20 >"$work/out" 2>"$work/err"
    check "fdatasync errno $errno: the log stops" [ $? -eq 3 ]
    check "fdatasync errno $errno: the error is reported" grep -qx "stopped fdatasync $errno" "$work/out"
    check "fdatasync errno $errno: not all entries are reported" [ "$(last_reported "$work/out" | grep . || echo 0)" -lt 30 ]
    check "fdatasync errno $errno: the sync is not retried" [ ! -s "$work/err" ]
    check_after "fdatasync errno $errno" "$directory" "$work/out" 10
  done
done

# A later sync of the same file must fail too, even though the system call would report success.
LD_PRELOAD="$work/failsync.so" FAILSYNC_CALL=fdatasync FAILSYNC_AT=1 FAILSYNC_ERRNO=5 \
  dotnet "$program" "$work/shared" twice >"$work/out" 2>"$work/err"
check "two syncs of a file: both fail" grep -qx "fdatasync 5, then fdatasync 5" "$work/out"
check "two syncs of a file: no second call" [ ! -s "$work/err" ]

LD_PRELOAD="$work/failsync.so" FAILSYNC_CALL=fsync FAILSYNC_AT=2 FAILSYNC_ERRNO=5 \
  dotnet "$program" "$work/directory" 5 >"$work/out" 2>/dev/null
check "fsync of a directory: the log stops" [ $? -eq 3 ]
check "fsync of a directory: the error is reported" grep -qx "stopped fsync 5" "$work/out"

# The first 16 direct writes fill the four new segments with zeros.
fail_direct_write() { # fail_direct_write ERRNO
  LD_PRELOAD="$work/failsync.so" FAILSYNC_CALL=pwrite FAILSYNC_AT=25 FAILSYNC_ERRNO="$1" \
    dotnet "$program" "$work/direct-$1" 20 >"$work/out" 2>"$work/err"
}
for errno in 5 28; do
  fail_direct_write "$errno"
  check "direct write errno $errno: the log stops" grep -qx "stopped pwrite $errno" "$work/out"
  check "direct write errno $errno: earlier entries were reported" [ -n "$(last_reported "$work/out")" ]
  check "direct write errno $errno: nothing is retried or synced" [ ! -s "$work/err" ]
  check_after "direct write errno $errno" "$work/direct-$errno" "$work/out" 0
done
fail_direct_write 22
check "a rejected direct write: the log continues" [ "$(last_reported "$work/out")" = 20 ]
check "a rejected direct write: only syncs follow" [ "$(sort -u "$work/err")" = "called after the failure: fdatasync" ]
check_after "a rejected direct write" "$work/direct-22" "$work/out" 20

LD_PRELOAD="$work/failsync.so" FAILSYNC_NO_DIRECT=1 dotnet "$program" "$work/buffered" 20 >"$work/out" 2>"$work/err"
check "without O_DIRECT: the log asked for it" grep -q "rejected O_DIRECT" "$work/err"
check "without O_DIRECT: the log continues" [ "$(last_reported "$work/out")" = 20 ]
check_after "without O_DIRECT" "$work/buffered" "$work/out" 20

# The overlay's upper layer is a tmpfs if the working directory cannot be one, as in a container.
write_twice_on() { # write_twice_on FILE-SYSTEM PROGRAM
  mount_overlay() { mkdir -p layers/{l,u,w} && mount -t overlay -o lowerdir=layers/l,upperdir=layers/u,workdir=layers/w none disk; }
  mkdir -p disk
  if [ "$1" = overlayfs ]; then
    mount_overlay || { mount -t tmpfs none layers && mount_overlay; }
  else
    mount -t "$1" none disk
  fi && dotnet "$2" disk/data 600 >/dev/null && dotnet "$2" disk/data 1
}
export -f write_twice_on
unshare=(unshare --mount --wd "$work")
[ "$(id -u)" -eq 0 ] || unshare+=(--map-root-user)
for system in tmpfs overlayfs; do
  "${unshare[@]}" bash -c 'write_twice_on "$@"' _ "$system" "$program" >"$work/out"
  check "$system: entries in several segments are recovered" [ "$(recovered "$work/out")" = 600 ]
done

if command -v strace >/dev/null && strace -o /dev/null true 2>/dev/null; then
  for at in 13 17; do
    directory="$work/strace-$at"
    dotnet "$program" "$directory" 10 >/dev/null
    strace -f -qq -o "$work/trace" -e trace=fdatasync -e inject=fdatasync:error=EIO:when="$at" \
      dotnet "$program" "$directory" 20 >"$work/out"
    check "strace: the log stops" [ $? -eq 3 ]
    check "strace: the error was injected" grep -q INJECTED "$work/trace"
    check "strace: no sync follows the error" [ "$(sed -n '/INJECTED/,$p' "$work/trace" | grep -c fdatasync)" = 1 ]
    check_after "strace" "$directory" "$work/out" 10
  done
else
  echo "strace cannot trace here: only the preloaded shim was used"
fi

finish
