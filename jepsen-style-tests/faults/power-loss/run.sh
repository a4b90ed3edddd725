#!/usr/bin/env bash
# Cuts the power to all nodes at once while clients work. Each node has a real ext4, XFS or btrfs file system on an emulated disk
# that drops or tears unflushed writes. The nodes must restart without help, and the history must pass the checkers.
#
#   jepsen-style-tests/faults/power-loss/run.sh [--seed N] [--nodes 1|3] [--cuts 100] [--file-system ext4|xfs|btrfs]
#   jepsen-style-tests/faults/power-loss/run.sh [--seed N] [--nodes 1|3] --control quorum-memory|no-flushes
#   jepsen-style-tests/faults/power-loss/run.sh [--seed N] --short
#
# By default, the suite runs --cuts cuts on one node and as many on three, with a new cluster on the next file system after every
# ten. FsCheck generates the cuts from the seed. A failure prints the command that repeats its cuts, although not their timing.
# Unless --file-system is given, two controls follow, which pass only if the checkers report a lost job: nodes with
# Durability=quorum-memory, and ext4 mounted with barrier=0. --control runs one of them as an ordinary test, which fails.
#
# Needs root, 3 GiB of memory, a kernel with FUSE, loop devices and the three file systems, and the packages python3-fusepy,
# e2fsprogs, xfsprogs, btrfs-progs and iproute2. The disks exist only in memory. All mounts, processes and ports are in private
# namespaces, which the kernel removes however the suite ends. Ends with "N passed, N failed".
set -uo pipefail
case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
suite=jepsen-style-tests/faults/power-loss

[ "$(id -u)" -eq 0 ] || abort "this suite needs root to mount file systems"
for device in /dev/fuse /dev/loop-control; do [ -c "$device" ] || abort "this suite needs the device $device"; done
for need in mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs mkfs.btrfs:btrfs-progs ip:iproute2; do
  command -v "${need%:*}" >/dev/null || abort "this suite needs the package ${need#*:}"
done
/usr/bin/python3 -c 'import fusepy' || abort "this suite needs the package python3-fusepy"
for type in ext4 xfs btrfs; do
  grep -qw "$type" /proc/filesystems || modprobe --dry-run "$type" || abort "this suite needs a kernel that supports $type"
done
isolated=(unshare --mount --net --pid --mount-proc --kill-child)
"${isolated[@]}" true || abort "this suite needs permission to create namespaces"

tests/scripts/build.sh "$suite" >"$scratch/build.log" 2>&1 || abort "the suite is built" "$scratch/build.log"
publish "$scratch/program"

# Killed .NET processes and the controls leave temporary files.
TMPDIR="$scratch" "${isolated[@]}" sh -c 'ip link set lo up && exec "$@"' _ \
  "$suite/bin/Release/net11.0/RaftQueue.PowerLoss" "$scratch/program/raftqueue" "$scratch" "$@" &
harness=$!
trap '{ kill -9 "$harness" && wait "$harness"; } 2>/dev/null; interrupted 130' INT TERM HUP
wait "$harness"
code=$?
[ "$code" -eq 1 ] || rm -rf "$scratch" # the logs and data of a failed run are kept
exit "$code"
