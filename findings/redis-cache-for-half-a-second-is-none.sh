#!/usr/bin/env bash
# Microsoft's RedisCache, the IDistributedCache for Redis, never keeps an entry that expires after half a second, and expires a
# 5.9-second entry after 5. Short-lived deduplication markers therefore work with a developer's in-memory cache, but not in
# production. RedisCache truncates the expiry to whole seconds, and Redis deletes a key whose expiry is zero.
# Do: round the time up to whole seconds, or set the key with StackExchange.Redis, which keeps the half second.
# Seen with Microsoft.Extensions.Caching.StackExchangeRedis 11.0.0 on .NET 10 and Redis 7.0.15 from Debian 12.
# Needs Debian 12, root and the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'redis-server=5:7.0.15*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
chroot . redis-server --port 0 --unixsocket /redis --save '' >redis.log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
cat >times.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.Caching.Memory" Version="[11.0.0]" />
    <PackageReference Include="Microsoft.Extensions.Caching.StackExchangeRedis" Version="[11.0.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Net.Sockets;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using Microsoft.Extensions.Options;
using StackExchange.Redis;

ConfigurationOptions server = new() { EndPoints = { new UnixDomainSocketEndPoint("redis") } };
IDatabase redis = (await ConnectionMultiplexer.ConnectAsync(server)).GetDatabase();
using RedisCache redisCache = new(new RedisCacheOptions { ConfigurationOptions = server });
MemoryDistributedCache memoryCache = new(Options.Create(new MemoryDistributedCacheOptions()));
foreach (int milliseconds in (int[])[5900, 500])
{
    TimeSpan time = TimeSpan.FromMilliseconds(milliseconds);
    DistributedCacheEntryOptions expiry = new() { AbsoluteExpirationRelativeToNow = time };
    string key = $"{milliseconds} ms";
    await memoryCache.SetStringAsync(key, "sent", expiry);
    await redisCache.SetStringAsync(key, "sent", expiry);
    await redis.StringSetAsync("plain", "sent", time);
    Console.WriteLine($"{key}: in memory {await memoryCache.GetStringAsync(key) ?? "nothing"}; RedisCache {await redisCache.GetStringAsync(key) ?? "nothing"}, " +
        $"expires within {Math.Ceiling((await redis.KeyTimeToLiveAsync(key))?.TotalSeconds ?? 0)} s; StackExchange.Redis {await redis.StringGetAsync("plain")}, " +
        $"within {Math.Ceiling((await redis.KeyTimeToLiveAsync("plain"))!.Value.TotalSeconds)} s");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
5900 ms: in memory sent; RedisCache sent, expires within 5 s; StackExchange.Redis sent, within 6 s
500 ms: in memory sent; RedisCache nothing, expires within 0 s; StackExchange.Redis sent, within 1 s
EXPECTED
