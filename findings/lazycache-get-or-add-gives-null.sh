#!/usr/bin/env bash
# LazyCache's GetOrAdd<IEnumerable<string>> returns null without calling the factory if GetOrAddAsync has cached a List<string>
# under that key. This affects components that share a key, until the entry expires. An int requested as a long is returned as 0.
# If both types use GetOrAddAsync, the factory is called although the list is cached.
# Do: always request a key with the same type.
# Seen with LazyCache 2.4.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >queues.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="LazyCache" Version="[2.4.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using LazyCache;

CachingService cache = new();
foreach (string key in (string[])["both lists", "list and IEnumerable", "both async"])
    await cache.GetOrAddAsync<List<string>>(key, _ => Task.FromResult<List<string>>(["mail", "bill"]));
Show("both lists", cache.GetOrAdd<List<string>>("both lists", _ => ["made anew"]));
Show("list and IEnumerable", cache.GetOrAdd<IEnumerable<string>>("list and IEnumerable", _ => ["made anew"]));
Show("both async", await cache.GetOrAddAsync<IEnumerable<string>>("both async", _ => Task.FromResult<IEnumerable<string>>(["made anew"])));
await cache.GetOrAddAsync<int>("count", _ => Task.FromResult(5));
Console.WriteLine($"int and long: {cache.GetOrAdd<long>("count", _ => 7)}");

static void Show(string name, IEnumerable<string>? queues) => Console.WriteLine($"{name}: {(queues is null ? "null" : string.Join(", ", queues))}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
both lists: mail, bill
list and IEnumerable: null
both async: made anew
int and long: 0
EXPECTED
