#!/usr/bin/env bash
# wget sends a POST up to 20 times, with growing delays, if the server does the work and dies before responding. Whatever a cron
# job or script starts this way is started that many times. wget treats the failure as an interrupted download. It also retries
# after --timeout, but not after status 503.
# Do: pass --tries=1 with every POST.
# Seen with GNU Wget 1.21.3 from Debian 12; 1.25.0 is also affected.
# Needs Debian 12, root and node; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'wget=1.21.3*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >server.mjs <<'PROGRAM'
import { appendFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';

const server = createServer((request, response) => {
  request.resume().on('end', () => {
    appendFileSync('requests', `${request.method} ${request.url}\n`);
    if (request.url.startsWith('/dies')) request.socket.destroy();
    else if (request.url.startsWith('/busy')) response.writeHead(503).end();
    else setTimeout(() => response.end(), 3000);
  });
}).listen(0, '127.0.0.1', () => writeFileSync('port', `${server.address().port}`));
PROGRAM
node server.mjs &
trap 'kill %1; wait; rm -rf "$work"' EXIT
until [ -s port ]; do sleep 0.1; done
post() { # TITLE PATH ARGUMENTS…
  timeout 5 chroot . wget -q -O /answer --post-data='{}' "${@:3}" "http://127.0.0.1:$(<port)/$2" || true
  local count
  count="$(grep -c "POST /$2$" requests)"
  echo "$1: $([ "$count" = 1 ] && echo one request || echo several requests) within 5 s"
}
{
  post 'server dies' dies
  post 'server dies, --tries=1' dies-once --tries=1
  post 'answer after 3 s, --timeout=1' slow --timeout=1
  post 'answer after 3 s' slow-once
  post 'status 503' busy
} | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
server dies: several requests within 5 s
server dies, --tries=1: one request within 5 s
answer after 3 s, --timeout=1: several requests within 5 s
answer after 3 s: one request within 5 s
status 503: one request within 5 s
EXPECTED
