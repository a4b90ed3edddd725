#!/usr/bin/env bash
# Puts the planted mistakes into src, where you can try and change them, and add others. When one no longer fits the code:
#
#   git add src                            # your own changes, which stay; new names are in Mutant.cs
#   jepsen-style-tests/mutants/apply.sh    # leaves in FILE.rej what it cannot place
#   ...                                    # put all of that in by hand, and delete FILE.rej
#   jepsen-style-tests/mutants/save.sh     # takes the mistakes out again, into the patches
cd "$(dirname "$0")/../.." || exit 1
git diff --quiet -- src || { echo "src has changes that would be taken for mistakes: 'git add src' first"; exit 1; }
patches="$(cat jepsen-style-tests/mutants/patches/*.patch)"
# shellcheck disable=SC2046
ls $(sed -n 's|^+++ b/||p' <<<"$patches") >/dev/null || { echo "its part of a patch in patches/ needs the new name, or goes too"; exit 1; }
git apply --reject -C1 <<<"$patches" 2>/dev/null || find src -name '*.rej'
