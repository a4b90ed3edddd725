#!/usr/bin/env bash
# borc (CBOR for JavaScript) encodes the Date 31 December, 23:59:59.700 as 1 January. Half of all times move to the next second,
# which affects sorting and counting by date. borc rounds dates when encoding, although the format supports fractions and borc
# decodes them.
# Do: use the cbor package, which keeps fractions.
# Seen with borc 3.0.0 and cbor 10.0.12 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund borc@3.0.0 cbor@10.0.12
cat >dates.mjs <<'PROGRAM'
import borc from 'borc';
import cbor from 'cbor';

for (const text of ['2026-12-31T23:59:59.300Z', '2026-12-31T23:59:59.700Z']) {
  const date = new Date(text);
  console.log(`${text}: borc ${borc.decode(borc.encode(date)).toISOString()}, cbor ${cbor.decode(cbor.encode(date)).toISOString()}`);
  console.log(`  written by cbor, read by borc ${borc.decode(cbor.encode(date)).toISOString()}`);
}
PROGRAM
node dates.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2026-12-31T23:59:59.300Z: borc 2026-12-31T23:59:59.000Z, cbor 2026-12-31T23:59:59.300Z
  written by cbor, read by borc 2026-12-31T23:59:59.300Z
2026-12-31T23:59:59.700Z: borc 2027-01-01T00:00:00.000Z, cbor 2026-12-31T23:59:59.700Z
  written by cbor, read by borc 2026-12-31T23:59:59.700Z
EXPECTED
