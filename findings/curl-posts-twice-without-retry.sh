#!/usr/bin/env bash
# Even without --retry, curl sends a POST twice on a reused connection if the server does the work and dies before responding. If
# one command enqueues several jobs, the last one runs twice. When a reused connection closes before the first response byte, curl
# assumes that it was closed while idle, regardless of the method and the elapsed time.
# Do: send "Connection: close" with a POST that must not be repeated, or send one POST per command.
# Seen with curl 7.88.1 from Debian 12; 8.14.1 is also affected.
# Needs Debian 12, root and node; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'curl=7.88.1*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >server.mjs <<'PROGRAM'
import { appendFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';

const server = createServer((request, response) => {
  request.resume().on('end', () => {
    appendFileSync('requests', `${request.method} ${request.url}\n`);
    if (request.url.endsWith('/good')) response.end();
    else setTimeout(() => request.socket.destroy(), 500); // the work; then no answer
  });
}).listen(0, '127.0.0.1', () => writeFileSync('port', `${server.address().port}`));
PROGRAM
node server.mjs &
trap 'kill %1; wait; rm -rf "$work"' EXIT
until [ -s port ]; do sleep 0.1; done
url="http://127.0.0.1:$(<port)"
post() { # TITLE NAME ARGUMENTS…
  local status=0
  chroot . curl -s -d '{}' "${@:3}" || status=$?
  echo "$1: exit status $status, $(grep -c "POST /$2/bad" requests) at the server"
}
{
  post 'alone' a "$url/a/bad"
  post 'after another one' b "$url/b/good" "$url/b/bad"
  post 'after another one, Connection: close' c -H 'Connection: close' "$url/c/good" "$url/c/bad"
} | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
alone: exit status 52, 1 at the server
after another one: exit status 52, 2 at the server
after another one, Connection: close: exit status 52, 1 at the server
EXPECTED
