#!/usr/bin/env bash
# Quartz.NET silently ignores a step after a month name: "0 0 0 1 JAN/3 ?" fires yearly instead of quarterly, and "JAN-DEC/3"
# fires monthly. Weekday names are unaffected: "MON/2" equals "2/2".
# Do: use numeric months before a step, such as "1/3" and "1-12/3".
# Seen with Quartz 4.7.3 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >months.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quartz" Version="[4.7.3]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Quartz;

foreach (string expression in (string[])["0 0 0 1 1/3 ?", "0 0 0 1 JAN/3 ?", "0 0 0 1 1-12/3 ?", "0 0 0 1 JAN-DEC/3 ?", "0 0 0 ? * 2/2", "0 0 0 ? * MON/2"])
{
    var cron = new CronExpression(expression, TimeZoneInfo.Utc);
    List<string> times = [];
    DateTimeOffset? time = new DateTimeOffset(2025, 12, 31, 12, 0, 0, TimeSpan.Zero);
    while (times.Count < 5 && (time = cron.GetNextValidTimeAfter(time.Value)) is not null) times.Add(time.Value.ToString("yyyy-MM-dd"));
    Console.WriteLine($"{expression}: {string.Join(' ', times)}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 0 0 1 1/3 ?: 2026-01-01 2026-04-01 2026-07-01 2026-10-01 2027-01-01
0 0 0 1 JAN/3 ?: 2026-01-01 2027-01-01 2028-01-01 2029-01-01 2030-01-01
0 0 0 1 1-12/3 ?: 2026-01-01 2026-04-01 2026-07-01 2026-10-01 2027-01-01
0 0 0 1 JAN-DEC/3 ?: 2026-01-01 2026-02-01 2026-03-01 2026-04-01 2026-05-01
0 0 0 ? * 2/2: 2026-01-02 2026-01-05 2026-01-07 2026-01-09 2026-01-12
0 0 0 ? * MON/2: 2026-01-02 2026-01-05 2026-01-07 2026-01-09 2026-01-12
EXPECTED
