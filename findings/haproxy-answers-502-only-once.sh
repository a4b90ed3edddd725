#!/usr/bin/env bash
# HAProxy and Apache httpd respond with 502 if the backend dies during the first request on a client's connection, but close the
# connection without a response if it dies during a later one. curl then resends a POST automatically, so the job that it starts
# runs twice. nginx always responds with 502.
# Do: use a new connection for each POST that must not be repeated, or use nginx.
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
  request.resume().on('end', () => {
    appendFileSync('requests', `${request.method} ${request.url}\n`);
    if (request.url.endsWith('/good')) response.end('done');
    else setTimeout(() => request.socket.destroy(), 100);
  });
}).listen(0, '127.0.0.1', async () => {
  const ports = [server.address().port];
  const free = await Promise.all([1, 2, 3].map(() => new Promise(resolve => {
    const one = listen().listen(0, '127.0.0.1', () => resolve(one));
  })));
  for (const one of free) {
    ports.push(one.address().port);
    one.close();
  }
  writeFileSync('ports.new', `${ports.join(' ')}\n`);
});
PROGRAM
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
node server.mjs &
until [ -s ports.new ]; do sleep 0.1; done
read -r server haproxy apache nginx <ports.new

cat >haproxy.cfg <<CONFIG
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen jobs
  bind 127.0.0.1:$haproxy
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
chroot . haproxy -db -f haproxy.cfg >log 2>&1 &
chroot . apache2 -DFOREGROUND -f /apache.conf >>log 2>&1 &
chroot . nginx -p / -c /nginx.conf >>log 2>&1 &
for port in $haproxy $apache $nginx; do until chroot . curl -s -o /dev/null "http://127.0.0.1:$port/good"; do sleep 0.1; done; done

cat >client.mjs <<'PROGRAM'
import { Agent, request } from 'node:http';

const [name, port] = process.argv.slice(2);
const agent = new Agent({ keepAlive: true, maxSockets: 1 }); // one connection; this client repeats nothing by itself
const post = path => new Promise(resolve => {
  const sent = request({ host: '127.0.0.1', port, path, method: 'POST', agent, headers: { 'content-length': 2 } }, reply => {
    reply.resume().on('end', () => setTimeout(resolve, 50, reply.statusCode));
  });
  sent.on('error', () => resolve('no answer')).end('{}');
});
const first = await post('/bad');
await post('/good');
console.log(`${name}: first request on a connection ${first}, second one ${await post('/bad')}`);
agent.destroy();
PROGRAM
for proxy in haproxy apache nginx; do
  node client.mjs "$proxy" "${!proxy}"
  chroot . curl -s -o /dev/null -o /dev/null -d '{}' "http://127.0.0.1:${!proxy}/$proxy/good" "http://127.0.0.1:${!proxy}/$proxy/bad"
  echo "$proxy: the server got a POST of curl $(grep -c "/$proxy/bad" requests) times"
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
haproxy: first request on a connection 502, second one no answer
haproxy: the server got a POST of curl 2 times
apache: first request on a connection 502, second one no answer
apache: the server got a POST of curl 2 times
nginx: first request on a connection 502, second one 502
nginx: the server got a POST of curl 1 times
EXPECTED
