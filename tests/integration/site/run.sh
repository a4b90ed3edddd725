#!/usr/bin/env bash
# Builds the documentation site, checks its links and its API reference, and searches it in a browser.
#
# Usage: run.sh. Needs git, python3, node, npm and chromium. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
here=tests/integration/site
server=""

clean_up() { [ -z "$server" ] || stop_process "$server"; }

finds() { # finds QUERY PAGE
  check "searching for \"$1\" finds $2" node "$here/search.mjs" "$chromium" "$url" "$1" "/$2"
}

chromium="$(command -v chromium)" || abort "Chromium is on the PATH"
npm ci --prefix "$here" --no-audit --no-fund --ignore-scripts --prefer-offline >"$scratch/npm.log" 2>&1 ||
  abort "npm installs Playwright" "$scratch/npm.log"
docs/site/build.sh >"$scratch/build.log" 2>&1 ||
  abort "the site builds without warnings, and its navigation lists every page" "$scratch/build.log"

check "every internal link and anchor has a target" python3 "$here/links.py" out/site
for api in src/*/PublicAPI.Shipped.txt; do
  library="$(basename "$(dirname "$api")")"
  check "the API reference covers $library" grep -rqF "$library.dll" out/site/api
done

python3 -u -m http.server --bind 127.0.0.1 --directory out/site 0 >"$scratch/server.log" 2>&1 &
server=$!
url="$(await 60 grep -so 'http://127.0.0.1:[0-9]*/' "$scratch/server.log")" || abort "the site is served" "$scratch/server.log"

finds retry docs/guides/dead-jobs.html
finds Django docs/guides/python/django.html
finds backup docs/operations/backup.html
finish
