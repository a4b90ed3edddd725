#!/usr/bin/env bash
# In NeDB, { tags: { $ne: 'unsubscribed' } } matches a customer with the tags "vip" and "unsubscribed", but not one without tags,
# so a mailing selects the wrong recipients. MongoDB, whose API NeDB partly implements, and mingo do the opposite. In NeDB, a
# condition matches an array if it matches any element, here "vip". $nin behaves the same way.
# Do: write { $not: { tags: 'unsubscribed' } }.
# Seen with @seald-io/nedb 4.1.2 and mingo 7.2.7 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund @seald-io/nedb@4.1.2 mingo@7.2.7
cat >customers.mjs <<'PROGRAM'
import Datastore from '@seald-io/nedb';
import { Query } from 'mingo';

const customers = [
  { _id: 'ann', tags: ['vip'] },
  { _id: 'ben', tags: ['vip', 'unsubscribed'] },
  { _id: 'cem', tags: [] },
  { _id: 'dora', tags: ['unsubscribed'] },
];
const database = new Datastore({ inMemoryOnly: true });
await database.insertAsync(customers);

for (const query of [{ tags: { $ne: 'unsubscribed' } }, { tags: { $nin: ['unsubscribed'] } }, { $not: { tags: 'unsubscribed' } }]) {
  const found = (await database.findAsync(query)).map(customer => customer._id).sort();
  console.log(`${JSON.stringify(query)}: NeDB ${found}`);
  if (!query.$not) {
    console.log(`  mingo ${customers.filter(customer => new Query(query).test(customer)).map(customer => customer._id)}`);
  }
}
PROGRAM
node customers.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{"tags":{"$ne":"unsubscribed"}}: NeDB ann,ben
  mingo ann,cem
{"tags":{"$nin":["unsubscribed"]}}: NeDB ann,ben
  mingo ann,cem
{"$not":{"tags":"unsubscribed"}}: NeDB ann,cem
EXPECTED
