#!/usr/bin/env bash
# Gives three real nodes a small CPU quota, and stalls or floods them while callers keep arriving. Checks that the cluster keeps
# working and recovers, that no confirmed job is lost, and that no rejected job exists.
#
#   jepsen-style-tests/faults/overload/run.sh [--runs N] [--cores N] [--curve] [--except] [ROW…]
#
# ../../README.md lists the rows, and which of their targets fail the suite. Each target applies to the median of N runs, and
# needs an otherwise idle machine. --curve also measures half the capacity, and the capacity itself. --except runs the rows that
# are not named. --cores sets the number of cores that the nodes see in every row.
#
# Needs root, the CPU controller of cgroup v1 or v2, gcc, iproute2, openssl, node, npm and python3-aiohttp. Ends with
# "N passed, N failed".
case "${1:-}" in -h | --help) sed -n '2,/^case /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. jepsen-style-tests/Harness/network.sh
suite=jepsen-style-tests/faults/overload
clients=tests/integration/conformance
log="$scratch/build.log"
groups=()
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$PWD/clients/python/src"
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE

clean_up() {
  remove_network
  for group in "${groups[@]}"; do await 10 rmdir "$group"; done
}

[ "$(id -u)" -eq 0 ] || abort "the suite runs as root"
for project in "$suite" "$clients/dotnet"; do
  tests/scripts/build.sh "$project" >"$log" 2>&1 || abort "$project builds" "$log"
done
tests/scripts/typescript-client.sh "$scratch/typescript" >"$log" 2>&1 || abort "the TypeScript client builds" "$log"
cp "$clients"/typescript/*.mjs "$scratch/typescript"
for shim in ../gray/slowdisk noschedstat; do
  gcc -shared -fPIC -O2 -o "$scratch/${shim##*/}.so" "$suite/$shim.c" -ldl >"$log" 2>&1 || abort "$shim.c compiles" "$log"
done
publish "$scratch/bin"

# A system's policy may select a key exchange that costs three times as much as the default.
export OPENSSL_CONF=/dev/null {SSL_CERT_FILE,RAFTQUEUE_CA,NODE_EXTRA_CA_CERTS}="$scratch/node.crt"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$scratch/node.key" -out "$scratch/node.crt" \
  -subj /CN=node -addext 'subjectAltName=IP:127.0.0.1,DNS:*.node.test' >"$log" 2>&1 || abort "the certificate is created" "$log"

# The suite changes no existing group, so with version 2 the root must already delegate the controller, as systemd's does.
if grep -qsw cpu /sys/fs/cgroup/cgroup.subtree_control; then
  version=2 hierarchy=/sys/fs/cgroup
else
  version=1 hierarchy="$(findmnt -nft cgroup -O cpu -o TARGET)" || abort "cgroup v1 or v2 offers the CPU controller"
fi
for node in 1 2 3; do
  mkdir "$hierarchy/$net-$node" && groups+=("$hierarchy/$net-$node") || abort "the control groups are created"
done
echo "The CPU quotas use cgroup v$version."
create_namespace "$net" || abort "the network is created"
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

touch "$scratch/report"
# Unlike `ip netns exec`, nsenter leaves the control groups mounted.
nsenter --net="/run/netns/$net" "$suite/bin/Release/net11.0/RaftQueue.Overload" "$scratch" "$hierarchy/$net" "$@" \
  >"$scratch/report" &
harness=$!
tail -n +1 -s 0.2 -f --pid "$harness" "$scratch/report" &
wait "$harness"
code=$?
wait
passed="$(grep -c '^ok ' "$scratch/report")"
failed="$(grep -c '^FAILED' "$scratch/report")"
echo "== missed targets: $(grep -c MISSED "$scratch/report")"
sed -n 's/^.\{8\}\(.*MISSED\)/        \1/p' "$scratch/report"
[ "$code" -eq 0 ] || abort "the harness runs all rows"
finish
