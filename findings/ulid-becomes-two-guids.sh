#!/usr/bin/env bash
# In the .NET libraries Ulid and NUlid, ToGuid converts the same ULID to Guids that differ in the first eight bytes. Two services
# that share a Guid column then cannot find each other's jobs. .NET reverses the bytes of a Guid's first three groups. Ulid
# compensates for that, so its Guids sort by time, whereas NUlid's do not.
# Do: use the same library everywhere, or store the id as a string.
# Seen with Ulid 1.4.1 and NUlid 1.7.3 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >ids.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Ulid" Version="[1.4.1]" />
    <PackageReference Include="NUlid" Version="[1.7.3]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
string[] ids = [.. Enumerable.Range(0, 300).Select(day => Ulid.NewUlid(DateTimeOffset.UnixEpoch.AddDays(20_000 + day)).ToString())];
const string Id = "01JGFJJZ00ABCDEFGHJKMNPQRS";
Show("Ulid", id => Ulid.Parse(id).ToGuid());
Show("NUlid", id => NUlid.Ulid.Parse(id).ToGuid());

void Show(string name, Func<string, Guid> toGuid) =>
    Console.WriteLine($"{name}: {toGuid(Id)}, {(ids.Select(toGuid).SequenceEqual(ids.Select(toGuid).Order()) ? "in order" : "out of order")}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Ulid: 01941f29-7c00-52d8-d73e-1194e95b5f19, in order
NUlid: 291f9401-007c-d852-d73e-1194e95b5f19, out of order
EXPECTED
