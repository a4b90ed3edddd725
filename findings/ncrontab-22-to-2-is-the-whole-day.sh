#!/usr/bin/env bash
# NCrontab, which parses the schedules of Azure Functions, interprets "0 22-2 * * *" (22:00 to 02:00) as 02:00 to 22:00, and
# "0 0 * * 5-1" (Friday to Monday) as Monday to Friday. Nightly jobs therefore run all day. NCrontab swaps the bounds of a range
# if the first is greater.
# Do: write "0-2,22-23" and "0,1,5,6".
# Seen with NCrontab 3.4.0 and Cronos 0.13.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >hours.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="NCrontab" Version="[3.4.0]" />
    <PackageReference Include="Cronos" Version="[0.13.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Globalization;
using Cronos;
using NCrontab;

DateTime start = new DateTime(2026, 6, 1, 0, 0, 0, DateTimeKind.Utc).AddSeconds(-1); // just before a Monday
foreach ((string expression, int days, string format) in ((string, int, string)[])[("0 22-2 * * *", 1, "HH"), ("0 0 * * 5-1", 7, "ddd")])
{
    IEnumerable<DateTime> times = CrontabSchedule.Parse(expression).GetNextOccurrences(start, start.AddDays(days));
    IEnumerable<DateTime> expected = CronExpression.Parse(expression).GetOccurrences(start, start.AddDays(days));
    Console.WriteLine($"{expression} in NCrontab: {string.Join(' ', times.Select(time => time.ToString(format, CultureInfo.InvariantCulture)))}");
    Console.WriteLine($"{expression} in Cronos: {string.Join(' ', expected.Select(time => time.ToString(format, CultureInfo.InvariantCulture)))}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 22-2 * * * in NCrontab: 02 03 04 05 06 07 08 09 10 11 12 13 14 15 16 17 18 19 20 21 22
0 22-2 * * * in Cronos: 00 01 02 22 23
0 0 * * 5-1 in NCrontab: Mon Tue Wed Thu Fri
0 0 * * 5-1 in Cronos: Mon Fri Sat Sun
EXPECTED
