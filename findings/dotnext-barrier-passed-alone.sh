#!/usr/bin/env bash
# In DotNext.Threading, one participant can pass an AsyncBarrier for two: its first wait times out, and its second succeeds
# although the other participant never arrived. This affects workers that synchronize with a timeout. .NET's Barrier withdraws the
# signal after a timeout, but AsyncBarrier keeps it, so each retry counts as another participant.
# Do: create a new barrier after a timeout.
# Seen with DotNext.Threading 6.12.2 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >barrier.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="DotNext.Threading" Version="[6.12.2]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using DotNext.Threading;

TimeSpan timeout = TimeSpan.FromMilliseconds(200);
using var own = new Barrier(2);
Console.WriteLine($"Barrier: {own.SignalAndWait(timeout)}, waits for {own.ParticipantsRemaining}, then {own.SignalAndWait(timeout)}");
using var other = new AsyncBarrier(2);
Console.WriteLine($"AsyncBarrier: {await other.SignalAndWaitAsync(timeout)}, waits for {other.ParticipantsRemaining}, then {await other.SignalAndWaitAsync(timeout)}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Barrier: False, waits for 2, then False
AsyncBarrier: False, waits for 1, then True
EXPECTED
