#!/usr/bin/env bash
# In System.Threading.RateLimiting, a FixedWindowRateLimiter with one permit per 10 ms admits 100 calls per second, but a
# PartitionedRateLimiter with the same options admits 10. This affects per-user or per-queue limits, including ASP.NET Core's
# middleware. One shared timer replenishes all partitions every 100 ms, so no window can be shorter.
# Do: use longer windows with more permits. With one-second windows, both limiters admit the same number.
# Seen with System.Threading.RateLimiting 11.0.0 and 10.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >limits.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="System.Threading.RateLimiting" Version="[11.0.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Diagnostics;
using System.Threading.RateLimiting;

bool isAsSeen = true;
foreach (int milliseconds in (int[])[1000, 10])
{
    var options = new FixedWindowRateLimiterOptions { PermitLimit = 1, Window = TimeSpan.FromMilliseconds(milliseconds) };
    using var alone = new FixedWindowRateLimiter(options);
    using var partitioned = PartitionedRateLimiter.Create<string, string>(key => RateLimitPartition.GetFixedWindowLimiter(key, _ => options));
    int byAlone = 0, byPartitioned = 0;
    for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start).TotalSeconds < 4; Thread.Sleep(1))
    {
        if (alone.AttemptAcquire().IsAcquired) byAlone++;
        if (partitioned.AttemptAcquire("one").IsAcquired) byPartitioned++;
    }

    Console.WriteLine($"windows of {milliseconds} ms, 4 s: {byAlone} calls by the limiter alone, {byPartitioned} by the partitioned one");
    isAsSeen &= byAlone > 3 * byPartitioned == milliseconds < 100;
}

return isAsSeen ? 0 : 1;
PROGRAM
dotnet run -c Release || { echo "changed"; exit 1; }
