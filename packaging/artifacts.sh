# Shared by packages.sh, release.sh and the release suites, which source it from the repository root and call its functions with
# `set -e`. The functions need programs that are already built, and write artifacts to $out and temporary files to $work.
version="$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)"
# shellcheck disable=SC2034 # packages.sh does not use it
native_system="linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')"
dashboard_licenses=src/RaftQueue.Server/Dashboard/lib/LICENSES.txt
{ read -r nuget_cache && read -r runtime_version; } < <(
  dotnet msbuild src/RaftQueue -getProperty:NuGetPackageRoot,BundledNETCoreAppPackageVersion | jq -r '.Properties[]'
)

die() { echo "packaging: $1" >&2 && exit 1; }

# Prints NAME/VERSION of each package whose code the program contains. The project's lock file also lists analyzers, and packages
# that the runtime supersedes.
bundled_packages() { # bundled_packages PROJECT
  jq -r '.libraries[] | select(.type == "package").path' "src/$1"/bin/Release/net11.0/*.deps.json
}

nuspec_value() { sed -n "s|.*<$2\( [^>]*\)\?>\(.*\)</$2>.*|\2|p" "$1"/*.nuspec; } # nuspec_value DIRECTORY ELEMENT

third_party_notices() { # third_party_notices PROJECT [RUNTIME-PACK-DIRECTORY…]
  local packages directories directory license file files=()
  packages="$(bundled_packages "$1")"
  mapfile -t directories < <(sed "s|^|$nuget_cache/|" <<<"$packages")
  echo "This program contains the following third-party software. The licenses and the authors' own notices follow the list."
  for directory in "${directories[@]}" "${@:2}"; do
    license="$(nuspec_value "$directory" license)"
    printf '\n%s %s\n  %s\n  License: %s\n' "$(nuspec_value "$directory" id)" "$(nuspec_value "$directory" version)" \
      "$(nuspec_value "$directory" copyright)" "${license:-see its license file below}"
    [ -z "$license" ] || files+=("packaging/licenses/$license.txt")
    [ -n "$license" ] || compgen -G "$directory/LICENSE*" >/dev/null || die "$directory declares no license"
    mapfile -t -O "${#files[@]}" files < <(find "$directory" -type f \( -iname 'license*' -o -iname '*notices.txt' \) | sort)
  done
  [ "$1" != RaftQueue ] || files+=("$dashboard_licenses")
  sha256sum "${files[@]}" | awk '!seen[$1]++' | while read -r _ file; do
    printf '\n======== %s\n\n' "${file#"$nuget_cache/"}"
    cat "$file"
  done
}

compress() { # compress DIRECTORY-IN-WORK
  case "$1" in
    *-win-*) (cd "${work:?}" && zip -qrX "$out/$1.zip" "$1") ;;
    *) tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$out/$1.tar.gz" "$1" ;;
  esac
}

archive() { # archive SYSTEM: archives the program that was published to $work/raftqueue-$version-SYSTEM
  local name="raftqueue-$version-$1"
  if [ -e "$work/$name/raftqueue.dbg" ]; then
    mkdir "$work/$name-symbols"
    mv "$work/$name/raftqueue.dbg" "$work/$name-symbols"
    compress "$name-symbols"
  fi
  cp LICENSE "$work/$name"
  third_party_notices RaftQueue "$nuget_cache"/microsoft.{netcore,aspnetcore}.app.runtime*."$1/$runtime_version" \
    >"$work/$name/THIRD-PARTY-NOTICES.txt"
  compress "$name"
}
