#!/usr/bin/env bash
# Puts the native executable that is shipped into DIRECTORY. If RAFTQUEUE_PUBLISHED names a directory with a build of the program,
# as it does in .ci/run, that build is copied instead, which saves several minutes.
#
# Usage: publish.sh DIRECTORY [native | ordinary]. The ordinary build is that of `dotnet run`, and needs neither gcc nor clang.
set -euo pipefail
mkdir -p "$1"
if [ -n "${RAFTQUEUE_PUBLISHED:-}" ]; then exec cp -r "$RAFTQUEUE_PUBLISHED/." "$1"; fi
if [ "${2:-native}" = ordinary ]; then
  "$(dirname "$0")/build.sh" "$(dirname "$0")/../../src/RaftQueue"
  exec cp -r "$(dirname "$0")/../../src/RaftQueue/bin/Release/net11.0/." "$1"
fi
system="linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')"
# The suites do not use debug symbols, which take almost a third of the native compiler's time.
dotnet publish "$(dirname "$0")/../../src/RaftQueue" -c Release -r "$system" -p:NativeDebugSymbols=false -v q -nologo -o "$1"
rm -f "$1/raftqueue.dbg"
