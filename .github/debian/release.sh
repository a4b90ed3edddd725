#!/usr/bin/env bash
# Builds the release for a tag in the container of run.sh, which has neither Helm nor a running Docker engine.
#
# Usage: .github/debian/run.sh .github/debian/release.sh TAG "SYSTEM…"
set -euo pipefail
tag="${1:?the tag is missing}" systems="${2:?the systems are missing}"
cd "$(dirname "$0")/../.."
version="$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)"
[ "$tag" = "v$version" ] || { echo "release: the tag is $tag, but the program's version is $version" >&2 && exit 1; }

micromamba create -y -q -p /opt/helm --override-channels -c conda-forge kubernetes-helm=4.2.0
dockerd --log-level error & # stops with the container
timeout 60 sh -c 'until docker info >/dev/null 2>&1; do sleep 1; done'
PATH="$PATH:/opt/helm/bin" make release SYSTEMS="$systems"
