#!/usr/bin/env bash
# If Type.forValue infers the schema from an example, avsc (Avro for JavaScript) decodes a job's time with an error of up to a
# minute, and 1234567.89 as 1234567.875. It infers int for integers of up to 32 bits, double only beyond 2^53, and otherwise
# float, which has seven significant digits.
# Do: declare the schema explicitly, with long and double.
# Seen with avsc 5.7.9 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund avsc@5.7.9
cat >job.mjs <<'PROGRAM'
import avro from 'avsc';

const job = { id: 7, at: Date.parse('2026-03-01T09:30:00Z'), amount: 1234567.89 };
const written = avro.Type.forSchema({
  type: 'record',
  fields: [{ name: 'id', type: 'int' }, { name: 'at', type: 'long' }, { name: 'amount', type: 'double' }],
});
for (const [name, type] of [['written', written], ['inferred', avro.Type.forValue(job)]]) {
  const { id, at, amount } = type.fromBuffer(type.toBuffer(job));
  console.log(`${name}: ${id}, ${new Date(at).toISOString()}, ${amount}, ${type.fields.map(field => field.type.typeName)}`);
}
PROGRAM
node job.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
written: 7, 2026-03-01T09:30:00.000Z, 1234567.89, int,long,double
inferred: 7, 2026-03-01T09:30:19.008Z, 1234567.875, int,float,float
EXPECTED
