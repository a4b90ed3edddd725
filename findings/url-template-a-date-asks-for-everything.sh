#!/usr/bin/env bash
# url-template for Node.js expands /jobs{?since,queue} to /jobs?since=&queue=mail if "since" is a Date. A server that treats an
# empty value as absent then returns all jobs. A Date is expanded as an object, and has no members to list. A Set is lost in the
# same way.
# Do: pass date.toISOString() or date.getTime().
# Seen with url-template 3.1.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund url-template@3.1.1
cat >since.mjs <<'PROGRAM'
import { parseTemplate } from 'url-template';

const template = parseTemplate('/jobs{?since,queue}');
const date = new Date('2026-03-01T09:30:00Z');
for (const since of [date.getTime(), date.toISOString(), date, new Set(['2026-03-01'])]) {
  console.log(`${since.constructor.name}: ${template.expand({ since, queue: 'mail' })}`);
}
PROGRAM
node since.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Number: /jobs?since=1772357400000&queue=mail
String: /jobs?since=2026-03-01T09%3A30%3A00.000Z&queue=mail
Date: /jobs?since=&queue=mail
Set: /jobs?since=&queue=mail
EXPECTED
