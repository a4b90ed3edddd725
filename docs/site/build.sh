#!/usr/bin/env bash
# Builds the documentation site in out/site. This folder has its own tool manifest, so that only this script downloads docfx.
#
# Usage: build.sh. Needs the .NET SDK, git and python3.
set -euo pipefail
cd "$(dirname "$0")/../.."

rm -rf out/site out/site-source
python3 docs/site/stage.py out/site-source
cd docs/site
dotnet tool restore
dotnet docfx docfx.json --warningsAsErrors
python3 keywords.py ../../out/site
rm ../../out/site/manifest.json # This build record contains local paths.
