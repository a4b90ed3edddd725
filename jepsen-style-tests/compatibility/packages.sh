#!/usr/bin/env bash
# Compares each library with its package of the previous release, by the SDK's package validation. Unlike the PublicAPI files, it
# also rejects additions that break compiled code, such as a new member of an interface.
#
# Needs the repository's history. Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
log="$scratch/pack.log"

on_failure() { tail -20 "$log"; }

# Both packages omit the bundled assemblies of the server, which applications cannot reference (src/BundledServer.props).
is_compatible() { # is_compatible PROJECT-DIRECTORY [OPTION…]
  dotnet pack "$@" -c Release -v q -nologo -o "$(mktemp -d -p "$scratch")" -p:EnablePackageValidation=true \
    -p:PackageValidationBaselinePath="$(echo "$previous/out/packages/${1##*/}".[0-9]*.nupkg)" \
    -p:ApiCompatEnableRuleCannotChangeParameterName=true -p:TargetsForTfmSpecificBuildOutput= >"$log" 2>&1
}

rejects_new_interface_member() {
  local client="$scratch/src/RaftQueue.Client"
  tar -c --exclude=bin --exclude=obj src Directory.* global.json LICENSE | tar -x -C "$scratch"
  # Every class already implements this member, so the library still compiles.
  find "$client" -name IRaftQueueClient.cs -exec sed -i '$i int GetHashCode();' {} +
  ! is_compatible "$client" && grep -q 'CP0006.*IRaftQueueClient' "$log"
}

previous="$(tests/scripts/previous-release.sh packages)" || abort "the previous release builds"
for package in "$previous"/out/packages/*.nupkg; do
  name="${package##*/}"
  check "compatible with $name" is_compatible "src/${name%%.[0-9]*}" ${RAFTQUEUE_BUILT:+--no-build}
done
check "a new abstract member of IRaftQueueClient fails the validation" rejects_new_interface_member
finish
