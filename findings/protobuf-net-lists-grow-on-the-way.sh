#!/usr/bin/env bash
# protobuf-net appends decoded items to a list's initial value: a job with "List<int> Waits { get; set; } = [1, 2]" arrives with
# [1, 2, 1, 2] if unchanged, and with [1, 2, 5] if set to [5]. The list grows with every service that a message passes through.
# Do: do not give lists initial items, or set OverwriteList.
# Seen with protobuf-net 3.4.40 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >jobs.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="protobuf-net" Version="[3.4.40]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using ProtoBuf;

Job once = Serializer.DeepClone(new Job()), twice = Serializer.DeepClone(once);
Console.WriteLine($"[1, 2] sent on: {Show(once.Waits)}, then {Show(twice.Waits)}");
foreach (List<int> waits in (List<int>[])[[5], []])
{
    Console.WriteLine($"{Show(waits)} arrives as {Show(Serializer.DeepClone(new Job { Waits = waits }).Waits)}, " +
        $"with OverwriteList as {Show(Serializer.DeepClone(new Overwriting { Waits = waits }).Waits)}, " +
        $"with SkipConstructor as {Show(Serializer.DeepClone(new Bare { Waits = waits }).Waits)}");
}

static string Show(List<int>? waits) => waits is null ? "null" : $"[{string.Join(", ", waits)}]";

[ProtoContract]
class Job
{
    [ProtoMember(1)] public List<int> Waits { get; set; } = [1, 2];
}

[ProtoContract]
class Overwriting
{
    [ProtoMember(1, OverwriteList = true)] public List<int> Waits { get; set; } = [1, 2];
}

[ProtoContract(SkipConstructor = true)]
class Bare
{
    [ProtoMember(1)] public List<int> Waits { get; set; } = [1, 2];
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
[1, 2] sent on: [1, 2, 1, 2], then [1, 2, 1, 2, 1, 2]
[5] arrives as [1, 2, 5], with OverwriteList as [5], with SkipConstructor as [5]
[] arrives as [1, 2], with OverwriteList as [1, 2], with SkipConstructor as null
EXPECTED
