#!/usr/bin/env bash
# A MemoryCache with a SizeLimit of 10 keeps its first ten entries and stores no others until they expire. With a limit of 100, it
# accepts new entries after the first rejection. A small cache of large objects therefore recomputes every new object repeatedly.
# A full cache rejects the new entry and evicts 5% of its size, which rounds down to zero below 20.
# Do: set CompactionPercentage to cover at least one entry, such as 0.2 for a limit of 10.
# Seen with Microsoft.Extensions.Caching.Memory 10.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >cache.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.Caching.Memory" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Microsoft.Extensions.Caching.Memory;

foreach ((int limit, double compaction) in ((int, double)[])[(10, 0.05), (19, 0.05), (100, 0.05), (10, 0.2)])
{
    using var cache = new MemoryCache(new MemoryCacheOptions { SizeLimit = limit, CompactionPercentage = compaction });
    var one = new MemoryCacheEntryOptions { Size = 1 };
    for (int i = 0; i < limit; i++) cache.Set($"old {i}", i, one);
    int stored = 0;
    for (int i = 0; i < 20; i++)
    {
        cache.Set($"new {i}", i, one);
        if (cache.TryGetValue($"new {i}", out _)) stored++;
        await Task.Delay(100); // the cache drops entries in the background
    }
    Console.WriteLine($"limit {limit}, compaction {compaction}: {(stored == 0 ? "none" : "some")} of 20 new entries stored");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
limit 10, compaction 0.05: none of 20 new entries stored
limit 19, compaction 0.05: none of 20 new entries stored
limit 100, compaction 0.05: some of 20 new entries stored
limit 10, compaction 0.2: some of 20 new entries stored
EXPECTED
