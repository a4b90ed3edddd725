#!/usr/bin/env bash
# System.CommandLine parses "--type= mail" as the type "mail" with no argument, and "--type= --force" as the type "--force". If a
# script passes --type="$TYPE" with an empty variable, the option silently consumes the next argument or option. "--type:" and
# "-t=" behave the same way, whereas getopt returns an empty value.
# Do: write --type "$TYPE", without the equals sign; then an empty value stays empty.
# Seen with System.CommandLine 3.0.0 and 2.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >options.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="System.CommandLine" Version="[3.0.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.CommandLine;

var type = new Option<string>("--type", "-t");
var force = new Option<bool>("--force");
var queue = new Argument<string?>("queue") { Arity = ArgumentArity.ZeroOrOne };
var command = new RootCommand { type, force, queue };
foreach (string[] line in (string[][])[["--type=x", "mail"], ["--type", "", "mail"], ["--type=", "mail"], ["--type:", "mail"], ["-t=", "mail"], ["--type=", "--force"]])
{
    ParseResult parsed = command.Parse(line);
    Console.WriteLine($"{string.Join(' ', line.Select(word => word == "" ? "''" : word))}: "
        + $"type '{parsed.GetValue(type)}', queue '{parsed.GetValue(queue)}', force {parsed.GetValue(force)}, {parsed.Errors.Count} errors");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
--type=x mail: type 'x', queue 'mail', force False, 0 errors
--type '' mail: type '', queue 'mail', force False, 0 errors
--type= mail: type 'mail', queue '', force False, 0 errors
--type: mail: type 'mail', queue '', force False, 0 errors
-t= mail: type 'mail', queue '', force False, 0 errors
--type= --force: type '--force', queue '', force False, 0 errors
EXPECTED
