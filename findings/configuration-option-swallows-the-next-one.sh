#!/usr/bin/env bash
# Microsoft.Extensions.Configuration parses "--once --queue mail" as once = "--queue" and leaves queue unset, so the host
# processes its default queue. This affects any .NET host with command-line options. The argument after an option without "=" is
# always its value, even "--queue=mail". A final option without a value is dropped.
# Do: give each option a value, as in --once=true.
# Seen with Microsoft.Extensions.Configuration 10.0.15 on .NET 10.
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
    <PackageReference Include="Microsoft.Extensions.Configuration.CommandLine" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Microsoft.Extensions.Configuration;

foreach (string line in (string[])["--queue mail --once", "--once --queue mail", "--once --queue=mail", "--once=true --queue mail"])
{
    IConfiguration options = new ConfigurationBuilder().AddCommandLine(line.Split(' ')).Build();
    Console.WriteLine($"{line}: once is {options["once"] ?? "missing"}, queue is {options["queue"] ?? "missing"}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
--queue mail --once: once is missing, queue is mail
--once --queue mail: once is --queue, queue is missing
--once --queue=mail: once is --queue=mail, queue is missing
--once=true --queue mail: once is true, queue is mail
EXPECTED
