#!/usr/bin/env bash
# logfmt for Node.js parses msg="panic: no queue\nmain.go:12" as "panic: no queuenmain.go:12", and path=/jobs?queue=mail as
# "/jobs?queuemail". This corrupts URLs, Base64 strings and the logs of Go programs, which escape line breaks this way. The parser
# drops backslashes without interpreting them, and drops equals signs in unquoted values.
# Do: quote values that contain equals signs, and use another parser if values contain line breaks.
# Seen with logfmt 1.4.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund logfmt@1.4.0
cat >lines.mjs <<'PROGRAM'
import logfmt from 'logfmt';

for (const line of [
  String.raw`level=error msg="panic: no queue\nmain.go:12"`,
  String.raw`path=/jobs?queue=mail status=200`,
  String.raw`path="/jobs?queue=mail" status=200`,
  String.raw`token=bWFpbA== status=200`,
]) {
  console.log(`${line}\n  ${JSON.stringify(logfmt.parse(line))}`);
}
PROGRAM
node lines.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
level=error msg="panic: no queue\nmain.go:12"
  {"level":"error","msg":"panic: no queuenmain.go:12"}
path=/jobs?queue=mail status=200
  {"path":"/jobs?queuemail","status":"200"}
path="/jobs?queue=mail" status=200
  {"path":"/jobs?queue=mail","status":"200"}
token=bWFpbA== status=200
  {"token":"bWFpbA","status":"200"}
EXPECTED
