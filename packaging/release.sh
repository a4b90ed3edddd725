#!/usr/bin/env bash
# Builds every artifact of a release (docs/operations/installing.md) into DIRECTORY, which must not exist. The directory is
# created only if all artifacts were built. RAFTQUEUE_BASE replaces the Dockerfile's base image.
#
# Usage: release.sh DIRECTORY SYSTEM…, where the systems are .NET runtime identifiers and include that of this machine.
set -euo pipefail
shopt -s inherit_errexit
destination="$(realpath -m "${1:?usage: release.sh DIRECTORY SYSTEM…}")"
systems=("${@:2}")
cd "$(dirname "$0")/.."

need() { command -v "$1" >/dev/null || { echo "packaging: '$1' is not on the PATH; install ${2:-$1}" >&2 && exit 1; }; }
need dotnet "the .NET 11 SDK"
need helm "Helm, for example conda-forge's kubernetes-helm"
need npm "Node.js 26 or later with npm"
for tool in git jq docker; do need "$tool"; done
command -v clang >/dev/null || need gcc "gcc or clang"
[[ "${systems[*]}" != *win-* ]] || need zip

export ContinuousIntegrationBuild=true # replaces the paths of this machine in assemblies and symbols with /_/
chart=cluster-config/helm/raftqueue
dotnet restore src/RaftQueue -v q
. packaging/artifacts.sh
[ ! -e "$destination" ] || die "$destination exists; remove it first"
[[ " ${systems[*]} " == *" $native_system "* ]] || die "the systems must include $native_system, from which the image is built"
for field in version appVersion; do
  found="$(helm show chart "$chart" | sed -n "s/^$field: //p")"
  [ "$found" = "$version" ] || die "$field in $chart/Chart.yaml is '$found', but the program's version is $version"
done
revision="$(git describe --always --dirty --abbrev=40 --exclude '*')" || die "a release is built from a Git clone"
docker info >/dev/null 2>&1 || die "cannot reach a Docker engine; start one, or check 'docker info'"
base="${RAFTQUEUE_BASE:-$(sed -n 's/^ARG BASE=//p' Dockerfile)}"
docker image inspect "$base" >/dev/null 2>&1 || docker pull -q "$base" || die "cannot pull $base; set RAFTQUEUE_BASE"

work="$(mktemp -d)"
out="$work/release"
mkdir "$out"
trap 'rm -rf "$work"; docker image prune -af --filter "label=raftqueue-build-stage=$$" >/dev/null' EXIT

component() { # component TYPE ECOSYSTEM NAME VERSION LICENSE
  [ -n "$4" ] || die "the version of $3 is unknown"
  jq -n --args '$ARGS.positional as [$type, $ecosystem, $name, $version, $license]
    | {$type, $name, $version, purl: "pkg:\($ecosystem)/\($name | sub("^@"; "%40"))@\($version)",
       licenses: [{license: {id: $license}}]}' "$@"
}

embedded_components() { # the parts of the raftqueue executable that are not package references
  local framework library
  for framework in NETCore AspNetCore; do
    component framework nuget "Microsoft.$framework.App.Runtime.$native_system" "$runtime_version" MIT
  done
  for library in preact:MIT htm:Apache-2.0 uplot:MIT @dagrejs/{dagre,graphlib}:MIT; do
    component library npm "${library%:*}" "$(sed -n "1s|.* ${library%:*} \([0-9.]*[0-9]\).*|\1|Ip" "$dashboard_licenses")" \
      "${library#*:}"
  done
}

sbom() { # sbom PROJECT COMMAND-NAME ADDED-COMPONENTS
  dotnet tool exec --yes CycloneDX@6.3.1 -- "src/$1/$1.csproj" --disable-package-restore --output "$work" \
    --output-format Json --filename bom.json --set-name "$2" --set-version "$version" >"$work/sbom.log" 2>&1 ||
    die "CycloneDX failed: $(tail "$work/sbom.log")"
  jq -f packaging/sbom.jq --arg bundled "$(bundled_packages "$1")" --argjson added "$(jq -s <<<"$3")" "$work/bom.json" \
    >"$out/$2-$version.cdx.json"
}

image() { # gives the Dockerfile an SDK image that already contains the program, so that it is the same file as in the archive
  local label labels=()
  for label in title=RaftQueue "description=A strongly consistent job queue" "version=$version" licenses=MIT \
    "revision=$revision" "created=$(date -u +%FT%TZ)" "base.name=$base"; do
    labels+=(--label "org.opencontainers.image.$label")
  done
  printf 'FROM %s\nLABEL raftqueue-build-stage=%s\nCOPY . /out\n' "$base" $$ |
    docker build -q -t "raftqueue-build-stage:$$" -f - "$work/raftqueue-$version-$native_system"
  docker build -q -t "raftqueue:$version" --build-arg "SDK=raftqueue-build-stage:$$" --build-arg "BASE=$base" "${labels[@]}" .
  docker save "raftqueue:$version" | gzip >"$out/raftqueue-$version-$native_system-image.tar.gz"
}

helm package "$chart" --destination "$out" >/dev/null
packaging/packages.sh "$out"
echo "== SBOMs"
embedded="$(embedded_components)"
sbom RaftQueue raftqueue "$embedded"
sbom RaftQueue.Kafka raftqueue-kafka ""
for system in "${systems[@]}"; do
  echo "== executable for $system"
  dotnet publish src/RaftQueue -c Release -r "$system" -v q -nologo -o "$work/raftqueue-$version-$system"
  archive "$system"
done
echo "== image"
image >/dev/null
(cd "$out" && sha256sum -- * >"$work/SHA256SUMS" && mv "$work/SHA256SUMS" .)
mkdir -p "$(dirname "$destination")"
mv "$out" "$destination"
echo "RaftQueue $version is in $destination:" && ls -1 "$destination"
