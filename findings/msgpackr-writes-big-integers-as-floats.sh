#!/usr/bin/env bash
# msgpackr encodes integers of 2^32 or more, or below -2^31, as float64, although MessagePack has uint64 and int64. This affects
# readers in other languages: reading Date.now(), or a counter that worked for years, as a long fails in MessagePack for .NET with
# "Unexpected msgpack code 203 (float 64) encountered".
# Do: pass a BigInt, such as 4294967296n, or use @msgpack/msgpack.
# Seen with msgpackr 2.1.4 on Node.js 20 and MessagePack 3.1.12 on .NET 10.
# Needs node, npm and the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund --ignore-scripts msgpackr@2.1.4 @msgpack/msgpack@3.1.3
cat >write.mjs <<'PROGRAM'
import { encode } from '@msgpack/msgpack';
import { pack } from 'msgpackr';

const show = (writer, value, bytes) => console.log(`${writer} ${value} ${Buffer.from(bytes).toString('hex')}`);
for (const value of [4294967295, 4294967296, -2147483649]) {
  show('@msgpack/msgpack', value, encode(value));
  show('msgpackr', value, pack(value));
}
show('msgpackr', '4294967296n', pack(4294967296n));
PROGRAM
cat >read.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="MessagePack" Version="[3.1.12]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using MessagePack;

while (Console.ReadLine() is { } line)
{
    string read;
    try
    {
        read = MessagePackSerializer.Deserialize<long>(Convert.FromHexString(line.Split(' ')[2])).ToString();
    }
    catch (MessagePackSerializationException e)
    {
        read = e.GetBaseException().Message;
    }

    Console.WriteLine($"{line}: {read}");
}
PROGRAM
node write.mjs >written
dotnet run -c Release <written | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
@msgpack/msgpack 4294967295 ceffffffff: 4294967295
msgpackr 4294967295 ceffffffff: 4294967295
@msgpack/msgpack 4294967296 cf0000000100000000: 4294967296
msgpackr 4294967296 cb41f0000000000000: Unexpected msgpack code 203 (float 64) encountered.
@msgpack/msgpack -2147483649 d3ffffffff7fffffff: -2147483649
msgpackr -2147483649 cbc1e0000000200000: Unexpected msgpack code 203 (float 64) encountered.
msgpackr 4294967296n d30000000100000000: 4294967296
EXPECTED
