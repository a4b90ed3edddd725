#!/usr/bin/env bash
# beanstalkd's binlog loses the priority with which a job was released: a job released with 20 has its old priority of 5 after a
# restart. This affects workers that postpone a job so that others run first. A release is logged only if it has a delay, whereas
# bury keeps the new priority.
# Do: release the job with a delay of one second.
# Seen with beanstalkd 1.12 from Debian 12; 1.13 is also affected.
# Needs Debian 12, root and node; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'beanstalkd=1.12*' coreutils)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
mkdir dev log
cp -a /dev/urandom dev/
cat >queue.mjs <<'PROGRAM'
import { connect } from 'node:net';

const socket = connect('socket');
const answers = socket[Symbol.asyncIterator]();
const ask = async command => {
  socket.write(`${command}\r\n`);
  return String((await answers.next()).value);
};
if (process.argv[2] === 'work') {
  for (const handBack of ['release 1 20 0', 'release 2 20 1', 'bury 3 20']) {
    await ask('put 5 0 60 4\r\nmail');
    await ask('reserve');
    await ask(handBack);
  }
} else {
  const priorities = [];
  for (const id of [1, 2, 3]) priorities.push(/pri: (\d+)/.exec(await ask(`stats-job ${id}`))[1]);
  console.log(`${process.argv[2]}: released ${priorities[0]}, released with a delay ${priorities[1]}, buried ${priorities[2]}`);
}
socket.destroy();
PROGRAM
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
start() {
  rm -f socket
  chroot . beanstalkd -l unix:/socket -b /log -f 0 &
  until [ -S socket ]; do sleep 0.1; done
}
{
  start
  node queue.mjs work
  node queue.mjs before
  kill %1
  wait %1 || true
  start
  node queue.mjs after
} >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
before: released 20, released with a delay 20, buried 20
after: released 5, released with a delay 20, buried 20
EXPECTED
