#!/usr/bin/env bash
# Given 1, 5, 2, 9 and 3, a heap-js max-heap with a limit of 3 keeps 9, 5 and 2. A top-N list therefore depends on the insertion
# order. Above the limit, the heap drops the last element of its internal array, which need not be the smallest.
# Do: call top(3) on a heap without a limit.
# Seen with heap-js 2.7.3 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund heap-js@2.7.3
cat >limit.mjs <<'PROGRAM'
import { Heap } from 'heap-js';

for (const priorities of [[1, 5, 2, 9, 3], [9, 5, 3, 2, 1], [1, 2, 3, 5, 9]]) {
  const limited = new Heap(Heap.maxComparator);
  limited.limit = 3;
  const whole = new Heap(Heap.maxComparator);
  for (const priority of priorities) {
    limited.push(priority);
    whole.push(priority);
  }
  console.log(`${priorities.join(' ')}: limited ${[...limited].join(' ')}, top(3) ${whole.top(3).sort().reverse().join(' ')}`);
}
PROGRAM
node limit.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
1 5 2 9 3: limited 9 5 2, top(3) 9 5 3
9 5 3 2 1: limited 9 5 3, top(3) 9 5 3
1 2 3 5 9: limited 9 5 2, top(3) 9 5 3
EXPECTED
