#!/usr/bin/env bash
# Quartz.NET skips the first week of a year if it begins in December: "FREQ=YEARLY;BYWEEKNO=1;BYDAY=MO" does not fire from 2030 to
# 2032. This affects yearly jobs scheduled by week number. Friday of week 53 is also skipped if it falls on 1 January. Quartz
# searches for a week's days only within the calendar year.
# Do: compute the dates with Ical.Net, which returns all of them.
# Seen with Quartz 4.7.3 and Ical.Net 5.2.4 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >weeks.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quartz" Version="[4.7.3]" />
    <PackageReference Include="Ical.Net" Version="[5.2.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Ical.Net.CalendarComponents;
using Ical.Net.DataTypes;
using Quartz;

DateTime start = new(2026, 6, 1, 9, 0, 0, DateTimeKind.Utc);
foreach (string rule in (string[])["FREQ=YEARLY;BYWEEKNO=2;BYDAY=MO", "FREQ=YEARLY;BYWEEKNO=1;BYDAY=MO", "FREQ=YEARLY;BYWEEKNO=53;BYDAY=FR"])
{
    ITrigger trigger = TriggerBuilder.Create().StartAt(start).WithRecurrenceSchedule(rule, recurrence => recurrence.InTimeZone(TimeZoneInfo.Utc)).Build();
    List<string> days = [];
    DateTimeOffset? time = start;
    while (days.Count < 6 && (time = trigger.GetFireTimeAfter(time)) is not null) days.Add(time.Value.ToString("yyyy-MM-dd"));
    CalendarEvent appointment = new() { DtStart = new CalDateTime(start), RecurrenceRule = new RecurrenceRule(rule) };
    IEnumerable<string> expected = appointment.GetOccurrences(new CalDateTime(start.AddDays(1))).Take(6)
        .Select(day => day.Period.StartTime.Value.ToString("yyyy-MM-dd"));
    Console.WriteLine($"{rule}\n  Quartz   {string.Join(' ', days)}\n  Ical.Net {string.Join(' ', expected)}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
FREQ=YEARLY;BYWEEKNO=2;BYDAY=MO
  Quartz   2027-01-11 2028-01-10 2029-01-08 2030-01-07 2031-01-06 2032-01-05
  Ical.Net 2027-01-11 2028-01-10 2029-01-08 2030-01-07 2031-01-06 2032-01-05
FREQ=YEARLY;BYWEEKNO=1;BYDAY=MO
  Quartz   2027-01-04 2028-01-03 2029-01-01 2033-01-03 2034-01-02 2035-01-01
  Ical.Net 2027-01-04 2028-01-03 2029-01-01 2029-12-31 2030-12-30 2031-12-29
FREQ=YEARLY;BYWEEKNO=53;BYDAY=FR
  Quartz   2032-12-31 2060-12-31 2088-12-31 2128-12-31 2156-12-31 2184-12-31
  Ical.Net 2027-01-01 2032-12-31 2038-01-01 2044-01-01 2049-01-01 2055-01-01
EXPECTED
