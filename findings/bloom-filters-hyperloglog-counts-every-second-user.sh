#!/usr/bin/env bash
# bloom-filters for Node.js estimates 1,000 users as 481, and 2,000 as 2,651, with a HyperLogLog of 1,024 registers that reports
# an accuracy of 3%. This affects small sites; estimates of 5,000 or more are correct. Half of all hashes store 0 in their
# register, which also means "empty" until all registers are in use.
# Do: count with a Set if there may be fewer than 5,000 elements.
# Seen with bloom-filters 3.0.4 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund bloom-filters@3.0.4
cat >users.mjs <<'PROGRAM'
import filters from 'bloom-filters';

for (const users of [10, 100, 1000, 2000, 5000, 10_000, 100_000]) {
  const sketch = new filters.HyperLogLog(1024);
  for (let user = 0; user < users; user++) {
    sketch.update(`user-${user}`);
  }
  console.log(`${users} users: ${sketch.count(true)}, accuracy ${sketch.accuracy()}`);
}
PROGRAM
node users.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
10 users: 4, accuracy 0.0325
100 users: 42, accuracy 0.0325
1000 users: 481, accuracy 0.0325
2000 users: 2651, accuracy 0.0325
5000 users: 4986, accuracy 0.0325
10000 users: 9750, accuracy 0.0325
100000 users: 96584, accuracy 0.0325
EXPECTED
