#!/usr/bin/env bash
# Compiles the C#, Python and TypeScript examples of the feature guides, and runs each against a new node. example.py describes
# how a page becomes a program, and service_tests.py combines several guides.
#
# Usage: run.sh [GUIDE | service]…. Needs python3-aiohttp, node and npm. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
app="$scratch/app"
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" ConnectionStrings__queue="http://127.0.0.1:$port"
export PYTHONPATH="$PWD/clients/python/src" PYTHONDONTWRITEBYTECODE=1 PATH="$PWD/clients/typescript/node_modules/.bin:$PATH"

publish "$scratch/bin"
PATH="$scratch/bin:$PATH"
tests/scripts/typescript-client.sh "$app" >"$scratch/output" 2>&1 || abort "the TypeScript client builds" "$scratch/output"
ln -s "$PWD/clients/typescript/node_modules/@types" "$app/node_modules"
tests/scripts/build.sh src/RaftQueue.Extensions.Hosting >"$scratch/output" 2>&1 || abort "the .NET client builds" "$scratch/output"
cat >"$app/Example.csproj" <<XML
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <InvariantGlobalization>true</InvariantGlobalization>
    <NuGetAudit>false</NuGetAudit>
    <RunAnalyzers>false</RunAnalyzers>
  </PropertyGroup>
  <ItemGroup>
    <ProjectReference Include="$PWD/src/RaftQueue.Extensions.Hosting/RaftQueue.Extensions.Hosting.csproj" />
  </ItemGroup>
</Project>
XML
dotnet restore "$app" --no-dependencies >"$scratch/output" 2>&1 || abort "the .NET project is restored" "$scratch/output"

mapfile -t guides < <(grep -rlxE '\*\*(C#|Python|TypeScript)\*\*' docs | sort)
[ $# -gt 0 ] || set -- "${guides[@]}" service
for guide in "$@"; do
  for language in 'C#' Python TypeScript; do
    start_dev "$scratch/data" --nodes 1
    arguments=(example.py "$guide" "$language" "$app")
    [ "$guide" != service ] || arguments=(service_tests.py "$language" "$app" $((port + 20)))
    check "$guide in $language" /usr/bin/python3 "tests/integration/examples/${arguments[0]}" "${arguments[@]:1}"
    stop_dev
    rm -rf "$scratch/data"
  done
done
finish
