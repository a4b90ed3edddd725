#!/usr/bin/env bash
# Tests `raftqueue work --url` against a Node.js endpoint that verifies every request with the standardwebhooks package.
#
# Needs node, npm, openssl, gunicorn, php, and apt-get, which downloads nginx. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/debian.sh
export PATH="$scratch/bin:$scratch/debian/usr/sbin:$PATH"
export RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))" PORT=$((port + 20))

cp tests/integration/push/*.{json,mjs,py} "$scratch"
awk '/^```/ { inside = ($0 == "```js"); next } inside' docs/guides/push.md >"$scratch/guide.mjs"
{
  unpack_package nginx &&
    npm ci --prefix "$scratch" --no-audit --no-fund --ignore-scripts &&
    openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=endpoint -addext subjectAltName=IP:127.0.0.1 \
      -keyout "$scratch/key.pem" -out "$scratch/ca.pem"
} >"$scratch/setup.log" 2>&1 || abort "the packages and a certificate are installed" "$scratch/setup.log"
publish "$scratch/bin"
start_dev "$scratch/data"

passes() { # passes FILE
  env -C "$scratch" node --test-reporter=spec "$1" | tee "$scratch/tests.log" && skips_nothing "$scratch/tests.log"
}

check "every response has its effect" passes responses.mjs
check "each queue slows down on its own" passes throttling.mjs
check "real proxies and servers" passes servers.mjs
check "5,000 ordered jobs survive outages and kills" passes faults.mjs
finish
