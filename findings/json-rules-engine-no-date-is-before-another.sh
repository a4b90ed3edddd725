#!/usr/bin/env bash
# In json-rules-engine, lessThan and greaterThan are always false for two Date objects, so a rule such as "due before now"
# silently never fires. The operators first check that the fact's string form parses as a number, but a Date's starts with the
# weekday, such as "Sun".
# Do: compare date.getTime() or date.toISOString().
# Seen with json-rules-engine 7.3.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund json-rules-engine@7.3.1
cat >due.mjs <<'PROGRAM'
import { Engine } from 'json-rules-engine';

const now = new Date('2026-03-02T12:00:00Z');
const due = new Date('2026-03-01T12:00:00Z');
for (const [name, convert] of [['Date', date => date], ['number', date => date.getTime()], ['text', date => date.toISOString()]]) {
  const fired = [];
  for (const operator of ['lessThan', 'greaterThan']) {
    const engine = new Engine();
    engine.addRule({ conditions: { all: [{ fact: 'due', operator, value: convert(now) }] }, event: { type: operator } });
    fired.push(...(await engine.run({ due: convert(due) })).events.map(event => event.type));
  }
  console.log(`${name}: ${fired.join(', ') || 'none'}`);
}
PROGRAM
node due.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Date: none
number: lessThan
text: lessThan
EXPECTED
