#!/usr/bin/env bash
# NATS JetStream redelivers a message immediately after nak(), although its consumer has a backoff of 500 ms and 1 s. A worker
# that rejects work it cannot do yet exhausts a limit of three deliveries in milliseconds, and the message stays in the work queue
# undelivered. The backoff applies only if the worker does not respond at all.
# Do: call nak(MILLISECONDS), which delays the redelivery.
# Seen with nats-server 2.9.10 from Debian 12 and nats 2.29.3 on Node.js 20; according to its issue tracker, newer servers are
# also affected.
# Needs Debian 12, root, node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'nats-server=2.9.10*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
chroot . nats-server --addr 127.0.0.1 --port -1 --ports_file_dir / --jetstream --store_dir /store --log /log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
npm install --silent --no-audit --no-fund nats@2.29.3
cat >work.mjs <<'PROGRAM'
import { readdirSync, readFileSync } from 'node:fs';
import { AckPolicy, connect, nanos, RetentionPolicy } from 'nats';

const { nats: [url] } = JSON.parse(readFileSync(readdirSync('.').find(file => file.endsWith('.ports'))));
const connection = await connect({ servers: url });
const manager = await connection.jetstreamManager();
const jetstream = connection.jetstream();

async function deliveries(name, handBack) {
  await manager.streams.add({ name, subjects: [name], retention: RetentionPolicy.Workqueue });
  await manager.consumers.add(name, { durable_name: 'worker', ack_policy: AckPolicy.Explicit, max_deliver: 3, backoff: [nanos(500), nanos(1000)] });
  await jetstream.publish(name);
  const consumer = await jetstream.consumers.get(name, 'worker');
  const waits = [];
  for (let last = Date.now(), message; (message = await consumer.next({ expires: 3000 })); last = Date.now()) {
    waits.push(Date.now() - last < 200 ? 'at once' : 'later');
    handBack(message);
  }
  const { state } = await manager.streams.info(name);
  console.log(`${name}: delivered ${waits.join(', ')}; ${state.messages} message left`);
}

await deliveries('silence', () => {});
await deliveries('nak', message => message.nak());
await deliveries('nak-with-delay', message => message.nak(500));
await connection.close();
PROGRAM
node work.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
silence: delivered at once, later, later; 1 message left
nak: delivered at once, at once, at once; 1 message left
nak-with-delay: delivered at once, later, later; 1 message left
EXPECTED
