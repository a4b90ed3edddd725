#!/usr/bin/env bash
# better-queue for Node.js drops a task that fails once with maxRetries: 1, but retries it with maxRetries: 2. The smallest
# setting therefore does not protect against transient failures. The number includes the first attempt, although 0 also means one
# attempt.
# Do: set maxRetries to the number of retries plus one.
# Seen with better-queue 3.8.12 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund better-queue@3.8.12
cat >retries.mjs <<'PROGRAM'
import Queue from 'better-queue';

for (const maxRetries of [0, 1, 2, 3]) {
  let tries = 0;
  const send = (task, done) => {
    tries++;
    done(tries === 1 ? 'no answer' : null);
  };
  const queue = new Queue(send, { maxRetries, retryDelay: 1 });
  const outcome = await new Promise(resolve => {
    queue.on('task_finish', () => resolve('sent'));
    queue.on('task_failed', () => resolve('lost'));
    queue.push({ id: 'mail' });
  });
  console.log(`maxRetries ${maxRetries}: ${tries} tries, ${outcome}`);
}
PROGRAM
node retries.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
maxRetries 0: 1 tries, lost
maxRetries 1: 1 tries, lost
maxRetries 2: 2 tries, sent
maxRetries 3: 2 tries, sent
EXPECTED
