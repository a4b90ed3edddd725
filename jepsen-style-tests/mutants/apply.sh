#!/usr/bin/env bash
# Applies the mutant patches to src, where you can try, edit and add mutants. To update a patch that no longer applies:
#
#   git add src                            # stage your own changes to keep them; add the names of new mutants to Mutant.cs
#   jepsen-style-tests/mutants/apply.sh    # writes the hunks that do not apply to FILE.rej
#   ...                                    # apply those hunks manually, and delete FILE.rej
#   jepsen-style-tests/mutants/save.sh     # moves the mutants from src back into the patches
cd "$(dirname "$0")/../.." || exit 1
git diff --quiet -- src || { echo "unstaged changes in src would be saved as mutants: run 'git add src' first"; exit 1; }
patches="$(cat jepsen-style-tests/mutants/patches/*.patch)"
# shellcheck disable=SC2046 # one argument for each file
ls $(sed -n 's|^+++ b/||p' <<<"$patches") >/dev/null ||
  { echo "a patch in patches/ refers to a missing file: update the file name in the patch, or remove the file's hunks"; exit 1; }
git apply --reject -C1 <<<"$patches" 2>/dev/null || find src -name '*.rej'
