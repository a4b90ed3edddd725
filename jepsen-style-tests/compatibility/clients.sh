#!/usr/bin/env bash
# Runs the previous release's conformance suite, with its three clients, against this release's nodes, and this release's suite
# against the previous release's nodes. The options are those of tests/integration/conformance/run.sh.
#
# Needs the repository's history, node, npm and python3-aiohttp. Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
options=("$@")

conforms() { # conforms SOURCE-DIRECTORY PROGRAM-DIRECTORY
  RAFTQUEUE_PUBLISHED="$2" tests/scripts/with-sdk.sh "$1" tests/integration/conformance/run.sh "${options[@]}" 2>&1 |
    sed -u '/^ok /d; s/^/        /'
}

previous="$(tests/scripts/previous-release.sh program)" || abort "the previous release builds"
publish "$scratch/bin"
RAFTQUEUE_BUILT="" check "the previous release's clients work with this release's nodes" conforms "$previous" "$scratch/bin"
check "this release's clients work with the previous release's nodes" conforms . "$previous/out/program"
options=(--begun-by "$previous" --scenario generated_programs --programs 24 --scenario wait_of_an_earlier_worker_ends)
check "this release's workers resume the jobs that the previous release's workers began" conforms . "$scratch/bin"
finish
