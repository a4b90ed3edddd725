#!/usr/bin/env bash
# CommandLineParser sets Force to true for "--force=false", so a script that spells out every option enables what it meant to
# disable. A bool option takes no value: its name alone means true, and "false" becomes the next positional argument, here the
# file.
# Do: declare such options as bool?, which requires a value.
# Seen with CommandLineParser 2.9.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >flags.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="CommandLineParser" Version="[2.9.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using CommandLine;

foreach (string argument in (string[])["--force", "--force=false", "--careful=false", "--careful=true"])
{
    Parser.Default.ParseArguments<Options>([argument])
        .WithParsed(options => Console.WriteLine($"{argument}: force {options.Force}, careful {options.Careful}, file \"{options.File}\""));
}

class Options
{
    [Option("force")] public bool Force { get; set; }

    [Option("careful")] public bool? Careful { get; set; }

    [Value(0)] public string? File { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
--force: force True, careful , file ""
--force=false: force True, careful , file "false"
--careful=false: force False, careful False, file ""
--careful=true: force False, careful True, file ""
EXPECTED
