#!/usr/bin/env bash
# In an etcd transaction, both value("key") != "stop" and value("key") = "stop" are false if the key does not exist. Code that
# proceeds unless a key says "stop" therefore does nothing until the key exists. Every comparison with a missing key's value is
# false, whereas its version is 0 and compares as expected.
# Do: test value("key") = "stop", and put the work in the failure branch.
# Seen with etcd 3.4.23 from Debian 12; according to its issue tracker, newer versions are also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'etcd-server=3.4.23*' 'etcd-client=3.4.23*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=unix://client:0
chroot . etcd --data-dir data --listen-client-urls unix://client:0 --advertise-client-urls unix://client:0 --listen-peer-urls unix://peer:0 \
  --initial-advertise-peer-urls unix://peer:0 --initial-cluster default=unix://peer:0 >log 2>&1 &
trap 'kill %1; wait; rm -rf "$work"' EXIT
until chroot . etcdctl endpoint health >>log 2>&1; do sleep 0.2; done

chroot . etcdctl put there go >>log
for key in there missing; do
  for condition in 'value("KEY") != "stop"' 'value("KEY") = "stop"' 'version("KEY") != "5"' 'version("KEY") = "5"'; do
    condition="${condition/KEY/$key}"
    echo "$condition: $(printf '%s\n\n\n\n' "$condition" | chroot . etcdctl txn | head -n 1)"
  done
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
value("there") != "stop": SUCCESS
value("there") = "stop": FAILURE
version("there") != "5": SUCCESS
version("there") = "5": FAILURE
value("missing") != "stop": FAILURE
value("missing") = "stop": FAILURE
version("missing") != "5": SUCCESS
version("missing") = "5": FAILURE
EXPECTED
