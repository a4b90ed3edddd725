#!/usr/bin/env bash
# YamlDotNet writes the strings "null" and "~" without quotes, and reads them back as null. This can affect any user input. "007"
# and "true" are also unquoted: the object gets them back intact, but other parsers read a number and a boolean.
# Do: call WithQuotingNecessaryStrings() on the SerializerBuilder.
# Seen with YamlDotNet 18.1.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >names.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="YamlDotNet" Version="[18.1.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using YamlDotNet.Serialization;

IDeserializer reader = new DeserializerBuilder().Build();
foreach ((string name, SerializerBuilder builder) in ((string, SerializerBuilder)[])
    [("default", new SerializerBuilder()), ("quoting", new SerializerBuilder().WithQuotingNecessaryStrings())])
{
    foreach (string text in (string[])["null", "~", "", " a", "007", "true"])
    {
        string yaml = builder.Build().Serialize(new Job { Type = text });
        string? read = reader.Deserialize<Job>(yaml).Type;
        Console.WriteLine($"{name}: \"{text}\" is written as {yaml.Trim()} and read as {(read is null ? "null" : $"\"{read}\"")}");
    }
}

class Job
{
    public string? Type { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
default: "null" is written as Type: null and read as null
default: "~" is written as Type: ~ and read as null
default: "" is written as Type: '' and read as ""
default: " a" is written as Type: ' a' and read as " a"
default: "007" is written as Type: 007 and read as "007"
default: "true" is written as Type: true and read as "true"
quoting: "null" is written as Type: "null" and read as "null"
quoting: "~" is written as Type: "~" and read as "~"
quoting: "" is written as Type: "" and read as ""
quoting: " a" is written as Type: " a" and read as " a"
quoting: "007" is written as Type: "007" and read as "007"
quoting: "true" is written as Type: "true" and read as "true"
EXPECTED
