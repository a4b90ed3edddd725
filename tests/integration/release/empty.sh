# Shared by the release suites; source it from the repository root after suite.sh. Runs commands as on a machine that has only
# the .NET SDK and the folder ~/release: with a new home directory, no environment variables and no source tree. Needs root.
. tests/scripts/markdown.sh
dotnet_root="$(dirname "$(realpath "$(command -v dotnet)")")"
home="$scratch/home"
out="$scratch/release"
cp tests/integration/release/first-job.sh "$scratch"

on_failure() { tail -20 "$scratch/output" | sed 's/^/        /'; }

new_home() { rm -rf "$home" && mkdir "$home" && ln -s "$out" "$home/release"; }

# The PID namespace ends every process that the commands leave behind.
online() { # online COMMANDS [UNSHARE-OPTION]
  unshare --mount --pid --fork --kill-child --mount-proc "${@:2}" bash -c 'mount -t tmpfs none "$PWD" && exec "$@"' _ \
    env -i -C "$home" HOME="$home" DOTNET_ROOT="$dotnet_root" DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 \
    PATH="$home/.local/bin:$home/.dotnet/tools:$dotnet_root:/usr/sbin:/usr/bin:/sbin:/bin" \
    timeout 900 bash -eo pipefail -c "$1" >"$scratch/output" 2>&1 </dev/null
}

offline() { online "ip link set lo up; $1" --net; } # offline COMMANDS: runs them with only a loopback interface of their own

install_by_guide() { # install_by_guide online|offline HEADING
  local commands
  commands="$(shell_blocks docs/operations/installing.md "$2")" && "$1" "${commands//linux-x64/$native_system}"
}

# The README's PATH points into the source tree, so that line is left out.
first_job="$(shell_blocks README.md "Call the HTTP API" | grep -v '^export PATH' | with_expectations)"

runs_first_job() { offline "raftqueue dev & bash ../first-job.sh $(printf %q "$first_job")"; }

reports_version() { offline "raftqueue --version" && grep -qxE "$version(\+[0-9a-f]+)?" "$scratch/output"; }

has_notices() { # has_notices DIRECTORY NAME…: the directory has the license, and notices that list each name
  local name
  cmp LICENSE "$1/LICENSE" >"$scratch/output" 2>&1 || return 1
  for name in "${@:2}"; do
    grep -q "$name" "$1/THIRD-PARTY-NOTICES.txt" || { echo "the notices do not list $name" >"$scratch/output"; return 1; }
  done
}

check_archive() {
  new_home
  check "the archive is installed as the guide describes" install_by_guide offline "Install the executable"
  check "the executable reports version $version" reports_version
  check "the archive has the license and the notices" \
    has_notices "$home/raftqueue-$version-$native_system" Npgsql Preact Microsoft.NETCore.App Microsoft.AspNetCore.App
  check "the executable runs the README's first job" runs_first_job
}
