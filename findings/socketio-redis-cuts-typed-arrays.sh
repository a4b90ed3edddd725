#!/usr/bin/env bash
# With its Redis adapter, Socket.IO sends all eight bytes of a Float32Array to clients of the same server, but only two bytes to
# clients of another: 1.5 arrives as 01, and 300 as 2c. This affects measurements that are broadcast across servers. The adapter
# encodes with notepack.io, which copies each element into a Buffer and so truncates it to a byte.
# Do: emit the typed array's .buffer, or a Uint8Array of that buffer. Both arrive intact on every server.
# Seen with socket.io 4.8.4, @socket.io/redis-adapter 8.3.0, notepack.io 3.0.1 and Redis 7.0.15 from Debian 12 on Node.js 20.
# Needs Debian 12, root, node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'redis-server=5:7.0.15*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
chroot . redis-server --port 0 --unixsocket /redis --save '' >redis.log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
npm install --silent --no-audit --no-fund socket.io@4.8.4 socket.io-client@4.8.4 @socket.io/redis-adapter@8.3.0 notepack.io@3.0.1 ioredis@5.8.2
cat >emit.mjs <<'PROGRAM'
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { createAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';

const seen = [];
async function serverWithClient(name) {
  const http = createServer().listen(0, '127.0.0.1');
  await once(http, 'listening');
  const server = new Server(http, { adapter: createAdapter(new Redis({ path: 'redis' }), new Redis({ path: 'redis' })) });
  const client = io(`http://127.0.0.1:${http.address().port}`);
  client.on('samples', (kind, bytes) => seen.push(`${kind}, ${name}: ${bytes.toString('hex')}`));
  await new Promise(connected => client.on('connect', connected));
  return server;
}

const server = await serverWithClient('same server');
await serverWithClient('other server');
await setTimeout(500); // until both have subscribed
const samples = Float32Array.of(1.5, 300);
server.emit('samples', 'Float32Array', samples);
server.emit('samples', 'its buffer', samples.buffer);
server.emit('samples', 'Uint8Array', new Uint8Array(samples.buffer));
while (seen.length < 6) await setTimeout(50);
console.log(seen.sort().join('\n'));
process.exit();
PROGRAM
timeout 30 node emit.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Float32Array, other server: 012c
Float32Array, same server: 0000c03f00009643
Uint8Array, other server: 0000c03f00009643
Uint8Array, same server: 0000c03f00009643
its buffer, other server: 0000c03f00009643
its buffer, same server: 0000c03f00009643
EXPECTED
