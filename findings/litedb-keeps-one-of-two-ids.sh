#!/usr/bin/env bash
# LiteDB treats the ids "aX3" and "ax3" as equal: the second upsert replaces the first job, and FindById("AX3") finds it. With
# short mixed-case ids, jobs are silently lost. LiteDB compares all strings case-insensitively, unlike MongoDB, on which it is
# modeled.
# Do: create the database with Collation.Binary.
# Seen with LiteDB 5.0.21 on .NET 10.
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
    <PackageReference Include="LiteDB" Version="[5.0.21]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using LiteDB;

foreach (Collation? collation in (Collation?[])[null, Collation.Binary])
{
    using var database = new LiteDatabase(new ConnectionString { Filename = ":memory:", Collation = collation });
    ILiteCollection<Job> jobs = database.GetCollection<Job>();
    jobs.Upsert(new Job("aX3", "mail"));
    jobs.Upsert(new Job("ax3", "bill"));
    string name = collation is null ? "default" : "binary";
    Console.WriteLine($"{name}: {string.Join(", ", jobs.FindAll())}; AX3 is {jobs.FindById("AX3")?.Id ?? "not found"}");
}

record Job(string Id, string Type)
{
    public override string ToString() => $"{Id} {Type}";
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
default: ax3 bill; AX3 is ax3
binary: aX3 mail, ax3 bill; AX3 is not found
EXPECTED
