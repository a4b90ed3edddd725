#!/usr/bin/env bash
# Builds the NuGet libraries, the .NET tools, the wheel and the npm archive (docs/operations/installing.md). If all were built,
# adds them to DIRECTORY, where they replace the files of the same version.
#
# Usage: packages.sh DIRECTORY. Needs the .NET SDK, jq, npm, and pip, setuptools and wheel for /usr/bin/python3 or $PYTHON.
set -euo pipefail
shopt -s inherit_errexit
destination="$(realpath -m "${1:?usage: packages.sh DIRECTORY}")"
cd "$(dirname "$0")/.."

dotnet restore src/RaftQueue -v q
. packaging/artifacts.sh
python="${PYTHON:-/usr/bin/python3}"
"$python" -c 'import setuptools, wheel' || die "install pip, setuptools and wheel for $python, or set PYTHON"

work="$(mktemp -d)"
out="$work/packages"
mkdir "$out"
trap 'rm -rf "$work"' EXIT

pack_wheel() { # builds in a copy, because setuptools leaves files in the source tree and would pack stale ones
  local wheel
  wheel="raftqueue-$(sed -E 's/-rc\./rc/' <<<"$version")-py3-none-any.whl" # Python spells 1.1.0-rc.1 as 1.1.0rc1
  mkdir "$work/python"
  cp -r clients/python/{LICENSE,README.md,pyproject.toml,src} "$work/python"
  "$python" -m pip wheel -q --no-deps --no-index --no-build-isolation --ignore-requires-python -w "$out" "$work/python"
  [ -e "$out/$wheel" ] || die "version in clients/python/pyproject.toml differs from the program's version, $version"
}

pack() { # pack PROJECT
  local notices=""
  dotnet build "src/$1" -c Release -v q -nologo
  if grep -q '<PackAsTool>true' "src/$1/$1.csproj"; then # a tool contains its dependencies, while a library only names them
    notices="$work/THIRD-PARTY-NOTICES.txt"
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

echo "== wheel"
pack_wheel
echo "== npm package"
pack_npm
projects="$(grep -l '<IsPackable>true' src/*/*.csproj | cut -d/ -f2)"
for project in $projects; do
  echo "== package $project"
  pack "$project"
done
mkdir -p "$destination"
mv "$out"/* "$destination"
