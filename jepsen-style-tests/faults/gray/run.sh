#!/usr/bin/env bash
# Makes the disks, name servers or nodes of a real cluster slow or silent while the .NET, Python and TypeScript clients work.
# Checks that work continues while each fault lasts, checks the history, and prints the interruptions beside their targets.
#
#   jepsen-style-tests/faults/gray/run.sh [--short] [--no-etcd] [--plain] [--only ROW…]
#
# ../../README.md lists the rows. The targets are times, so they need an otherwise idle machine. --short allows one more election
# in each target, omits etcd, and by default runs only slow-disks and slow-dns. The logs of failed rows are kept. RaftQueue's
# nodes connect to each other with TLS, unless --plain is given.
#
# Needs root, gcc, iproute2, iptables, node, npm and python3-aiohttp, and for etcd also strace and micromamba, which installs it
# in out/tools. Ends with "N passed, N failed".
case "${1:-}" in -h | --help) sed -n '2,/^case /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. jepsen-style-tests/Harness/network.sh
suite=jepsen-style-tests/faults/gray
clients=tests/integration/conformance
etcd_version=3.4.16
etcd_prefix="$PWD/out/tools/etcd-$etcd_version"
log="$scratch/build.log"
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$PWD/clients/python/src" PATH="$etcd_prefix/bin:$PATH"
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE

clean_up() { remove_network; }

[ "$(id -u)" -eq 0 ] || abort "the suite runs as root"
for project in "$suite" "$clients/dotnet"; do
  tests/scripts/build.sh "$project" >"$log" 2>&1 || abort "$project builds" "$log"
done
tests/scripts/typescript-client.sh "$scratch/typescript" >"$log" 2>&1 || abort "the TypeScript client builds" "$log"
cp "$clients"/typescript/*.mjs "$scratch/typescript"
gcc -shared -fPIC -O2 -Wall -o "$scratch/slowdisk.so" "$suite/slowdisk.c" -ldl >"$log" 2>&1 || abort "slowdisk.c compiles" "$log"
publish "$scratch/bin"
[[ " $* " =~ \ --(short|no-etcd)\  || -x $etcd_prefix/bin/etcd ]] ||
  micromamba create -y -q -p "$etcd_prefix" --override-channels -c conda-forge "etcd=$etcd_version" >"$log" 2>&1 ||
  abort "micromamba installs etcd" "$log"

# Hosts 1 to 3 are the nodes, and hosts 4 to 6 run the clients of one language each. The harness runs both name servers.
create_network 6 && ip -n "$net" addr add 10.0.0.253/24 dev bridge || abort "the network is created"
printf 'nameserver 10.0.0.%s\n' 253 254 >"$scratch/resolv.conf"
echo "hosts: files dns" >"$scratch/nsswitch.conf"
unset {http,all}_proxy {HTTP,ALL}_PROXY

# `ip netns exec` creates a mount namespace, so only the harness and its children see these files.
touch "$scratch/report"
ip netns exec "$net" sh -ec 'for file in resolv.conf nsswitch.conf; do mount --bind "$0/$file" "/etc/$file"; done; exec "$@"' \
  "$scratch" "$suite/bin/Release/net11.0/RaftQueue.Gray" "$scratch" "$net" "$@" >"$scratch/report" &
harness=$!
tail -n +1 -s 0.2 -f --pid "$harness" "$scratch/report" &
wait "$harness"
code=$?
wait
passed="$(grep -c '^ok ' "$scratch/report")"
failed="$(grep -c '^FAILED' "$scratch/report")"
[ "$code" -eq 0 ] || abort "the harness runs all rows"
finish
