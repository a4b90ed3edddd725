#!/usr/bin/env bash
# SmartFormat fails on "{0:HH:mm}" with "No suitable Formatter could be found", whereas "{0:HH.mm}" returns 17.30. This affects
# its intended use as a replacement for string.Format. The text between two colons, here HH, is interpreted as the name of a
# formatter.
# Do: name the default formatter, as in "{0:d:HH:mm}".
# Seen with SmartFormat.NET 3.6.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >times.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="SmartFormat.NET" Version="[3.6.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Globalization;
using SmartFormat;
using SmartFormat.Core.Formatting;

DateTime time = new(2026, 1, 2, 17, 30, 0);
foreach (string format in (string[])["{0:yyyy-MM-dd}", "{0:HH.mm}", "{0:HH:mm}", "{0:yyyy-MM-dd HH:mm}", "{0:d:HH:mm}"])
{
    string result;
    try
    {
        result = Smart.Format(CultureInfo.InvariantCulture, format, time);
    }
    catch (FormattingException exception)
    {
        result = exception.Message.Split('\n')[0].Trim();
    }
    Console.WriteLine($"{format}: {result}; string.Format: {string.Format(CultureInfo.InvariantCulture, format, time)}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{0:yyyy-MM-dd}: 2026-01-02; string.Format: 2026-01-02
{0:HH.mm}: 17.30; string.Format: 17.30
{0:HH:mm}: Error parsing format string: No suitable Formatter could be found at 0; string.Format: 17:30
{0:yyyy-MM-dd HH:mm}: Error parsing format string: No suitable Formatter could be found at 0; string.Format: 2026-01-02 17:30
{0:d:HH:mm}: 17:30; string.Format: 2:17:30
EXPECTED
