#!/usr/bin/env bash
# HAProxy and Apache httpd keep the backend connection open after a worker that waits for a job has disconnected. A long-polling
# server then assigns a job to a worker that is gone. nginx closes the backend connection, so the server detects the disconnect.
# Do: set "option abortonclose" in HAProxy (the default since 3.3), and replace Apache httpd with nginx.
# Seen with HAProxy 2.6.12, Apache httpd 2.4.72 and nginx 1.22.1 from Debian 12.
# Needs Debian 12, root and node; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'haproxy=2.6.12*' 'apache2-bin=2.4*' 'nginx=1.22.1*' curl)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
mkdir dev
cp -a /dev/null /dev/zero dev/
cp /etc/passwd /etc/group etc/
cat >server.mjs <<'PROGRAM'
import { appendFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as listen } from 'node:net';

const server = createServer((request, response) => {
  request.resume();
  if (request.url === '/ready') return response.end();
  const job = setTimeout(() => {
    appendFileSync('log', `${request.url.slice(1)}: a job for nobody\n`);
    response.end('job');
  }, 2500);
  response.on('close', () => {
    if (response.writableEnded) return;
    clearTimeout(job);
    appendFileSync('log', `${request.url.slice(1)}: the server knows\n`);
  });
}).listen(0, '127.0.0.1', async () => {
  const free = await Promise.all([1, 2, 3, 4].map(() => new Promise(resolve => {
    const one = listen().listen(0, '127.0.0.1', () => resolve(one));
  })));
  const ports = [server, ...free].map(one => one.address().port);
  for (const one of free) one.close();
  writeFileSync('ports', `${ports.join(' ')}\n`);
});
PROGRAM
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
node server.mjs &
until [ -s ports ]; do sleep 0.1; done
read -r server haproxy abortonclose apache nginx <ports

cat >haproxy.cfg <<CONFIG
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen jobs
  bind 127.0.0.1:$haproxy
  server one 127.0.0.1:$server
listen jobs-abortonclose
  bind 127.0.0.1:$abortonclose
  option abortonclose
  server one 127.0.0.1:$server
CONFIG
cat >apache.conf <<CONFIG
ServerRoot /usr/lib/apache2
ServerName localhost
PidFile /apache.pid
ErrorLog /apache.log
Listen 127.0.0.1:$apache
LoadModule mpm_event_module modules/mod_mpm_event.so
LoadModule authz_core_module modules/mod_authz_core.so
LoadModule proxy_module modules/mod_proxy.so
LoadModule proxy_http_module modules/mod_proxy_http.so
ProxyPass / http://127.0.0.1:$server/
CONFIG
cat >nginx.conf <<CONFIG
daemon off;
pid /nginx.pid;
error_log /nginx.log;
events {}
http {
  access_log off;
  server {
    listen 127.0.0.1:$nginx;
    location / { proxy_pass http://127.0.0.1:$server; }
  }
}
CONFIG
chroot . haproxy -db -f haproxy.cfg >out 2>&1 &
chroot . apache2 -DFOREGROUND -f /apache.conf >>out 2>&1 &
chroot . nginx -p / -c /nginx.conf >>out 2>&1 &
for port in $haproxy $apache $nginx; do until chroot . curl -s -m 5 -o /dev/null "http://127.0.0.1:$port/ready"; do sleep 0.1; done; done

for proxy in haproxy abortonclose apache nginx; do
  chroot . curl -s --max-time 0.5 -d '{}' "http://127.0.0.1:${!proxy}/$proxy" || true # gives up after half a second
done
sleep 3
sort log | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
abortonclose: the server knows
apache: a job for nobody
haproxy: a job for nobody
nginx: the server knows
EXPECTED
