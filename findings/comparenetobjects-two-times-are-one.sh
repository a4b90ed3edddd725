#!/usr/bin/env bash
# CompareNETObjects considers the DateTimeOffsets 12:00 in London and 12:00 in Berlin equal, and the same instant in both zones
# different. Tests that compare jobs with it can pass with times that are an hour off. It compares only the wall-clock time, and
# ignores the offset.
# Do: set CompareDateTimeOffsetWithOffsets to true.
# Seen with CompareNETObjects 4.79.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >times.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="CompareNETObjects" Version="[4.79.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using KellermanSoftware.CompareNetObjects;

DateTimeOffset utc = DateTimeOffset.Parse("2026-01-01T12:00+00:00"), berlin = DateTimeOffset.Parse("2026-01-01T12:00+01:00");
foreach (bool withOffsets in (bool[])[false, true])
{
    var logic = new CompareLogic(new ComparisonConfig { CompareDateTimeOffsetWithOffsets = withOffsets });
    Console.WriteLine($"CompareDateTimeOffsetWithOffsets {withOffsets}: an hour apart, the same clock {logic.Compare(utc, berlin).AreEqual}, " +
        $"the same moment {logic.Compare(utc, utc.ToOffset(berlin.Offset)).AreEqual}");
}
Console.WriteLine($"Equals: an hour apart, the same clock {utc.Equals(berlin)}, the same moment {utc.Equals(utc.ToOffset(berlin.Offset))}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
CompareDateTimeOffsetWithOffsets False: an hour apart, the same clock True, the same moment False
CompareDateTimeOffsetWithOffsets True: an hour apart, the same clock False, the same moment True
Equals: an hour apart, the same clock False, the same moment True
EXPECTED
