#!/usr/bin/env bash
# Of two jobs that took 5 and 5.0 seconds, JmesPath.Net finds only the first with jobs[?seconds == `5`]. This affects results from
# workers in several languages, because Python writes 5.0. The underlying Newtonsoft.Json treats integers and floats as different
# types that are never equal. jmespath for JavaScript finds both jobs.
# Do: write "seconds >= `5` && seconds <= `5`", which finds both.
# Seen with JmesPath.Net 1.1.0 on .NET 10 and jmespath 0.16.0 on Node.js 20.
# Needs the .NET 10 SDK, node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >seconds.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="JmesPath.Net" Version="[1.1.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using DevLab.JmesPath;

foreach (string expression in args.Skip(1)) Console.WriteLine($"{expression}: {new JmesPath().Transform(args[0], expression)}");
PROGRAM
npm install --silent --no-audit --no-fund jmespath@0.16.0
jobs='{"jobs":[{"id":"a","seconds":5},{"id":"b","seconds":5.0},{"id":"c","seconds":7}]}'
expressions=('jobs[?seconds == `5`].id' 'jobs[?seconds != `5`].id' 'jobs[?seconds >= `5` && seconds <= `5`].id')
{
  echo JmesPath.Net
  dotnet run -c Release "$jobs" "${expressions[@]}"
  echo jmespath
  node -e 'const [jobs, ...all] = process.argv.slice(1); for (const one of all) console.log(`${one}: ${JSON.stringify(require("jmespath").search(JSON.parse(jobs), one))}`)' \
    "$jobs" "${expressions[@]}"
} >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
JmesPath.Net
jobs[?seconds == `5`].id: ["a"]
jobs[?seconds != `5`].id: ["b","c"]
jobs[?seconds >= `5` && seconds <= `5`].id: ["a","b"]
jmespath
jobs[?seconds == `5`].id: ["a","b"]
jobs[?seconds != `5`].id: ["c"]
jobs[?seconds >= `5` && seconds <= `5`].id: ["a","b"]
EXPECTED
