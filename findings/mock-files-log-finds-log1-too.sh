#!/usr/bin/env bash
# In the MockFileSystem of System.IO.Abstractions, "*.log" matches job.log, job.log1 and job.logs, and "*.*" misses files without
# a dot. On disk, "*.log" matches only job.log, and "*.*" matches every file. Jobs that delete or send files can thus pass their
# tests and behave differently in production. .NET Framework on Windows also matched longer extensions.
# Do: test such patterns with the real FileSystem, in a temporary folder.
# Seen with TestableIO.System.IO.Abstractions 23.1.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >files.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="TestableIO.System.IO.Abstractions.TestingHelpers" Version="[23.1.0]" />
    <PackageReference Include="TestableIO.System.IO.Abstractions.Wrappers" Version="[23.1.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.IO.Abstractions;
using System.IO.Abstractions.TestingHelpers;

string folder = Path.GetFullPath("logs");
foreach (IFileSystem files in (IFileSystem[])[new FileSystem(), new MockFileSystem()])
{
    files.Directory.CreateDirectory(folder);
    foreach (string name in (string[])["job.log", "job.log1", "job.logs", "readme"]) files.File.WriteAllText(Path.Combine(folder, name), "");
    foreach (string pattern in (string[])["*.log", "*.*", "*"])
        Console.WriteLine($"{files.GetType().Name} {pattern}: {string.Join(", ", files.Directory.GetFiles(folder, pattern).Select(Path.GetFileName).Order())}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
FileSystem *.log: job.log
FileSystem *.*: job.log, job.log1, job.logs, readme
FileSystem *: job.log, job.log1, job.logs, readme
MockFileSystem *.log: job.log, job.log1, job.logs
MockFileSystem *.*: job.log, job.log1, job.logs
MockFileSystem *: job.log, job.log1, job.logs, readme
EXPECTED
