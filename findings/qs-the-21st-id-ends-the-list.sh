#!/usr/bin/env bash
# qs, which parses query strings for Express 4 and others, parses "id=1&id=2" as an array for up to 20 ids, but 21 ids as an
# object with the keys "0" to "20". A handler then fails because ids.map is not a function. The limit was designed for indexes
# such as id[999999], but since 6.14.1 it also applies to repeated parameters.
# Do: set the option arrayLimit to the number of ids that you allow.
# Seen with qs 6.17.2 on Node.js 20; 6.13.0 always returns arrays.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund qs@6.17.2 old@npm:qs@6.13.0
cat >ids.mjs <<'PROGRAM'
import old from 'old';
import qs from 'qs';

for (const count of [2, 20, 21]) {
  const query = Array.from({ length: count }, (_, i) => `id=${i}`).join('&');
  const kinds = [qs.parse(query), qs.parse(query, { arrayLimit: 100 }), old.parse(query)].map(({ id }) => (Array.isArray(id) ? 'list' : typeof id));
  console.log(`${count} ids: ${kinds[0]}, with arrayLimit 100 ${kinds[1]}, in 6.13.0 ${kinds[2]}`);
}
PROGRAM
node ids.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2 ids: list, with arrayLimit 100 list, in 6.13.0 list
20 ids: list, with arrayLimit 100 list, in 6.13.0 list
21 ids: object, with arrayLimit 100 list, in 6.13.0 list
EXPECTED
