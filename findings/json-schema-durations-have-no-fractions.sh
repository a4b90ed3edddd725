#!/usr/bin/env bash
# JSON Schema's "duration" format rejects "PT0.5S", which is how Luxon, .NET's XmlConvert and Java's Duration write 500 ms. An API
# with such a field works until a client sends 1.5 seconds. The format follows appendix A of RFC 3339, which allows only integers,
# although ISO 8601 allows fractions.
# Do: validate the field with your own pattern instead of the format.
# Seen with ajv 8.20.0 and ajv-formats 3.0.1, @cfworker/json-schema 4.1.8, jsonschema 1.5.0 and luxon 3.7.2 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund ajv@8.20.0 ajv-formats@3.0.1 @cfworker/json-schema@4.1.8 jsonschema@1.5.0 luxon@3.7.2
cat >durations.mjs <<'PROGRAM'
import { Validator } from '@cfworker/json-schema';
import Ajv from 'ajv';
import addFormats from 'ajv-formats';
import { validate } from 'jsonschema';
import { Duration } from 'luxon';

const schema = { type: 'string', format: 'duration' };
const ajv = addFormats.default(new Ajv.default());
for (const seconds of [1, 1.5, 0.5]) {
  const text = Duration.fromObject({ seconds }).toISO();
  const valid = [ajv.validate(schema, text), new Validator(schema).validate(text).valid, validate(text, schema).valid];
  console.log(`${text}: ajv ${valid[0]}, @cfworker/json-schema ${valid[1]}, jsonschema ${valid[2]}`);
}
PROGRAM
node durations.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
PT1S: ajv true, @cfworker/json-schema true, jsonschema true
PT1.5S: ajv false, @cfworker/json-schema false, jsonschema false
PT0.5S: ajv false, @cfworker/json-schema false, jsonschema false
EXPECTED
