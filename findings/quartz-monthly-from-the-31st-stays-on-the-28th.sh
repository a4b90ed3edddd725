#!/usr/bin/env bash
# In Quartz.NET, a one-month calendar interval that starts on 31 January fires on 28 February, and stays on the 28th afterward. A
# yearly interval from 29 February 2028 never returns to that day. This affects month-end reports and billing. Each time is
# computed from the previous one, not from the start.
# Do: use a cron expression with L, the last day: "0 0 9 L * ?".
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
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Quartz" Version="[4.7.3]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Quartz;

DateTimeOffset january = new(2026, 1, 31, 9, 0, 0, TimeSpan.Zero), leapDay = new(2028, 2, 29, 9, 0, 0, TimeSpan.Zero);
Show("one month from 31 January", Every(IntervalUnit.Month, january));
Show("one year from 29 February", Every(IntervalUnit.Year, leapDay));
Show("cron, last day", TriggerBuilder.Create().StartAt(january).WithCronSchedule("0 0 9 L * ?", cron => cron.InTimeZone(TimeZoneInfo.Utc)).Build());

static ITrigger Every(IntervalUnit unit, DateTimeOffset start) => TriggerBuilder.Create().StartAt(start)
    .WithCalendarIntervalSchedule(calendar => calendar.WithInterval(1, unit).InTimeZone(TimeZoneInfo.Utc)).Build();

static void Show(string name, ITrigger trigger)
{
    List<string> days = [];
    DateTimeOffset? time = trigger.StartTimeUtc.AddSeconds(-1);
    while (days.Count < 5 && (time = trigger.GetFireTimeAfter(time)) is not null) days.Add(time.Value.ToString("yyyy-MM-dd"));
    Console.WriteLine($"{name}: {string.Join(' ', days)}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
one month from 31 January: 2026-01-31 2026-02-28 2026-03-28 2026-04-28 2026-05-28
one year from 29 February: 2028-02-29 2029-02-28 2030-02-28 2031-02-28 2032-02-28
cron, last day: 2026-01-31 2026-02-28 2026-03-31 2026-04-30 2026-05-31
EXPECTED
