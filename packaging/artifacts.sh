# Packages programs that are already built. release.sh and the release suites source it from the repository root, and call its
# functions with `set -e`. The functions write artifacts to the directory $out and temporary files to $work.
version="$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)"
native_system="linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')"
dashboard_licenses=src/RaftQueue.Server/Dashboard/lib/LICENSES.txt
{ read -r nuget_cache && read -r runtime_version; } < <(
  dotnet msbuild src/RaftQueue -getProperty:NuGetPackageRoot,BundledNETCoreAppPackageVersion | jq -r '.Properties[]'
)

die() { echo "release: $1" >&2 && exit 1; }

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

pack() { # pack PROJECT
  local notices=""
  if grep -q '<PackAsTool>true' "src/$1/$1.csproj"; then # a tool contains its dependencies, while a library only names them
    notices="${work:?}/THIRD-PARTY-NOTICES.txt"
    third_party_notices "$1" >"$notices"
  fi
  dotnet pack "src/$1" -c Release --no-build -v q -nologo -o "$out" -p:PublishDir="$work/$1/" -p:ThirdPartyNotices="$notices"
}

pack_npm() { # builds in a copy, so that no stale output is packed. The file's usual name is that of the Helm chart.
  local source=clients/typescript found
  found="$(jq -r .version "$source/package.json")"
  [ "$found" = "$version" ] || die "version in $source/package.json is '$found', but the program's version is $version"
  mkdir "$work/npm"
  tar -C "$source" --exclude node_modules --exclude dist -c . | tar -C "$work/npm" -x
  (cd "$work/npm" && npm ci --no-audit --no-fund --ignore-scripts --prefer-offline && npm pack --loglevel warn) >&2
  mv "$work/npm/raftqueue-$version.tgz" "$out/raftqueue-$version-npm.tgz"
}

compress() { # compress DIRECTORY-IN-WORK
  case "$1" in
    *-win-*) (cd "$work" && zip -qrX "$out/$1.zip" "$1") ;;
    *) tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$out/$1.tar.gz" "$1" ;;
  esac
}

python="${PYTHON:-/usr/bin/python3}"
wheel="raftqueue-$(sed -E 's/-rc\./rc/' <<<"$version")-py3-none-any.whl" # Python spells 1.1.0-rc.1 as 1.1.0rc1

pack_wheel() { # builds in a copy, because setuptools leaves files in the source tree and would pack stale ones
  mkdir "$work/python"
  cp -r clients/python/{LICENSE,README.md,pyproject.toml,src} "$work/python"
  "$python" -m pip wheel -q --no-deps --no-index --no-build-isolation --ignore-requires-python -w "$out" "$work/python"
  [ -e "$out/$wheel" ] || die "version in clients/python/pyproject.toml differs from the program's version, $version"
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
