#!/usr/bin/env bash
# For "daily at 0, 9 and 17" starting at midnight, Ical.Net returns the hours 0, 10 and 18 when the clocks go forward, and 0, 8
# and 16 when they go back. This affects rules with a time zone and several hours per day, for which RFC 5545 specifies wall-clock
# time. The library appears to add elapsed time to DTSTART's time of day, across the transition.
# Do: start the rule at its first hour after the night, such as "daily at 9 and 17" from 09:00, or use one rule per hour.
# Seen with Ical.Net 5.2.4 on .NET 10.
# Needs the .NET 10 SDK and time zone data; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >clocks.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Ical.Net" Version="[5.2.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Ical.Net;

foreach ((string start, string hours) in ((string, string)[])
    [("20260328T000000", "0,9,17"), ("20260328T090000", "9,17"), ("20260327T170000", "1,17"), ("20261024T000000", "0,9,17"), ("20261024T090000", "9,17")])
{
    Calendar calendar = Calendar.Load($"""
        BEGIN:VCALENDAR
        VERSION:2.0
        PRODID:finding
        BEGIN:VEVENT
        UID:1
        DTSTART;TZID=Europe/Berlin:{start}
        RRULE:FREQ=DAILY;BYHOUR={hours}
        END:VEVENT
        END:VCALENDAR
        """)!;
    IEnumerable<DateTime> times = calendar.Events[0].GetOccurrences().Take(3 * hours.Split(',').Length).Select(one => one.Period.StartTime.Value);
    Console.WriteLine($"from {start}, BYHOUR={hours}: {string.Join(", ", times.Select(time => time.ToString("dd. HH:mm")))}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
from 20260328T000000, BYHOUR=0,9,17: 28. 00:00, 28. 09:00, 28. 17:00, 29. 00:00, 29. 10:00, 29. 18:00, 30. 00:00, 30. 09:00, 30. 17:00
from 20260328T090000, BYHOUR=9,17: 28. 09:00, 28. 17:00, 29. 09:00, 29. 17:00, 30. 09:00, 30. 17:00
from 20260327T170000, BYHOUR=1,17: 27. 17:00, 28. 01:00, 28. 17:00, 29. 00:00, 29. 17:00, 30. 01:00
from 20261024T000000, BYHOUR=0,9,17: 24. 00:00, 24. 09:00, 24. 17:00, 25. 00:00, 25. 08:00, 25. 16:00, 26. 00:00, 26. 09:00, 26. 17:00
from 20261024T090000, BYHOUR=9,17: 24. 09:00, 24. 17:00, 25. 09:00, 25. 17:00, 26. 09:00, 26. 17:00
EXPECTED
