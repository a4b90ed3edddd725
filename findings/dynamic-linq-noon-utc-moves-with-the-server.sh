#!/usr/bin/env bash
# In System.Linq.Dynamic.Core, Where("Due <= \"2026-07-01T12:00:00Z\"") finds a job due at 12:00 UTC on a server in UTC, but not
# on one in New York. String filters therefore depend on the server's time zone. The string is converted to local time, 08:00, and
# DateTime comparisons ignore the zone.
# Do: set DateTimeIsParsedAsUTC to true in the ParsingConfig.
# Seen with System.Linq.Dynamic.Core 1.7.4 on .NET 10.
# Needs the .NET 10 SDK and time zone data; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >due.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="System.Linq.Dynamic.Core" Version="[1.7.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Linq.Dynamic.Core;

DateTime noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);
IQueryable<Job> jobs = new[] { new Job(noon) }.AsQueryable();
const string Text = "Due <= \"2026-07-01T12:00:00Z\"";
Console.WriteLine($"{TimeZoneInfo.Local.Id}: C# {jobs.Count(job => job.Due <= noon)}, text {jobs.Where(Text).Count()}, " +
    $"text as UTC {jobs.Where(new ParsingConfig { DateTimeIsParsedAsUTC = true }, Text).Count()}");

record Job(DateTime Due);
PROGRAM
dotnet build -c Release -o program >log || { cat log; exit 1; }
for zone in Etc/UTC America/New_York; do TZ="$zone" dotnet program/due.dll; done >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Etc/UTC: C# 1, text 1, text as UTC 1
America/New_York: C# 1, text 0, text as UTC 1
EXPECTED
