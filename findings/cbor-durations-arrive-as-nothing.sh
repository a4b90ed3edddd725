#!/usr/bin/env bash
# PeterO.Cbor for .NET loses TimeSpan and DateTimeOffset values between FromObject and ToObject: a job's timeout of 25 hours
# becomes 0, and its due time is in the year 1. DateTime is preserved. An unsupported type is encoded as a map of its settable
# properties. These two have none, so they become {}.
# Do: use DateTime, and a number for the timeout.
# Seen with PeterO.Cbor 4.5.5 on .NET 10.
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
    <PackageReference Include="PeterO.Cbor" Version="[4.5.5]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using PeterO.Cbor;

DateTime noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);
byte[] bytes = CBORObject.FromObject(new Job { Created = noon, Due = noon, Timeout = TimeSpan.FromHours(25) }).EncodeToBytes();
Job job = CBORObject.DecodeFromBytes(bytes).ToObject<Job>();
Console.WriteLine($"DateTime {job.Created:yyyy-MM-dd HH:mm}, DateTimeOffset {job.Due:yyyy-MM-dd HH:mm}, TimeSpan {job.Timeout}");
Console.WriteLine($"the timeout as written: {CBORObject.DecodeFromBytes(bytes)["timeout"].ToJSONString()}");

class Job
{
    public DateTime Created { get; set; }

    public DateTimeOffset Due { get; set; }

    public TimeSpan Timeout { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
DateTime 2026-07-01 12:00, DateTimeOffset 0001-01-01 00:00, TimeSpan 00:00:00
the timeout as written: {}
EXPECTED
