# Packs the libraries, and builds applications from those packages as a user would. Source it after suite.sh.
log="$scratch/build.log"
# NuGet caches packages by version, so every run has its own, and removes it afterwards.
version="0.0.0-suite$$"

remove_packages() { rm -rf "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/raftqueue.*/"$version"; }

pack() { # pack NAME…
  local name
  for name in "$@"; do
    dotnet pack "src/RaftQueue.$name" -c Release -v q -o "$scratch/packages" -p:PackageVersion="$version" \
      -p:RestoreLockedMode=false -p:NuGetLockFilePath=obj/suite.lock.json --artifacts-path "$scratch/artifacts" || return 1
  done
}

build() { # build NAME PROGRAM-FILE PACKAGE@VERSION…
  local package source="$scratch/source/$1"
  dotnet new web -n "App" -o "$source" --no-restore && { [ -z "$2" ] || cp "$2" "$source/Program.cs"; } || return 1
  for package in "${@:3}"; do
    dotnet add "$source" package "${package%@*}" --version "${package#*@}" --no-restore || return 1
  done
  dotnet publish "$source" -v q -warnaserror -o "$scratch/$1" -p:RestoreAdditionalProjectSources="$scratch/packages"
}
