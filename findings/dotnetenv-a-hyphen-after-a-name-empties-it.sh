#!/usr/bin/env bash
# DotNetEnv expands URL=http://$HOST-eu/jobs to "http:///jobs" in a .env file that first sets HOST=queue. A shell or Docker
# Compose that shares the file gets http://queue-eu/jobs, because names cannot contain hyphens. DotNetEnv looks up "HOST-eu", and
# silently expands the undefined name to an empty string. A dot after a name has the same effect.
# Do: use braces: ${HOST}-eu.
# Seen with DotNetEnv 3.2.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >names.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="DotNetEnv" Version="[3.2.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using DotNetEnv;

foreach (string url in (string[])["http://$HOST/jobs", "http://$HOST:8080/jobs", "http://$HOST-eu/jobs", "http://$HOST.example/jobs", "http://${HOST}-eu/jobs"])
{
    File.WriteAllText(".env", $"HOST=queue\nURL={url}\n");
    Console.WriteLine($"{url}: {Env.NoEnvVars().Load().ToDictionary()["URL"]}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
http://$HOST/jobs: http://queue/jobs
http://$HOST:8080/jobs: http://queue:8080/jobs
http://$HOST-eu/jobs: http:///jobs
http://$HOST.example/jobs: http:///jobs
http://${HOST}-eu/jobs: http://queue-eu/jobs
EXPECTED
