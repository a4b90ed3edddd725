#!/usr/bin/env bash
# The CuckooFilter of bloom-filters for Node.js has false negatives: sized for 1,000 ids and given 1,000, it reports 326 as
# absent. An application that uses it to track finished work repeats that work. A displaced entry often moves to a position that
# lookups do not check, so the losses grow as the filter fills.
# Do: use the same package's BloomFilter, which finds every id.
# Seen with bloom-filters 3.0.4 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund bloom-filters@3.0.4
cat >sent.mjs <<'PROGRAM'
import filters from 'bloom-filters';

for (const size of [100, 500, 1000]) {
  const ids = Array.from({ length: size }, (_, number) => `job-${number}`);
  for (const type of [filters.BloomFilter, filters.CuckooFilter]) {
    const filter = type.create(1000, 0.01);
    const refused = ids.filter(id => filter.add(id) === false);
    const missing = ids.filter(id => !filter.has(id));
    console.log(`${size} ids, ${type.name}: ${refused.length} refused, ${missing.length} missing`);
  }
}
PROGRAM
node sent.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
100 ids, BloomFilter: 0 refused, 0 missing
100 ids, CuckooFilter: 0 refused, 0 missing
500 ids, BloomFilter: 0 refused, 0 missing
500 ids, CuckooFilter: 0 refused, 1 missing
1000 ids, BloomFilter: 0 refused, 0 missing
1000 ids, CuckooFilter: 0 refused, 326 missing
EXPECTED
