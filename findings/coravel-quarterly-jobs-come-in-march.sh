#!/usr/bin/env bash
# Coravel interprets a cron step as "divisible by", instead of counting from the start of the field. In a crontab, `0 6 1 */3 *`
# means January, April, July and October, but Coravel runs it in March, June, September and December. `*/45 * * * *` skips the top
# of the hour, and `0 */5 * * *` skips midnight. Steps that divide 60 or 24 are correct. Weekday 7, which crontabs accept for
# Sunday, never matches. This affects schedules copied from a crontab, such as quarterly billing.
# Do: write an explicit range, such as `1-12/3` or `0-59/45`, and 0 for Sunday.
# Seen with Coravel 6.0.2 on .NET 10.
# Needs the .NET SDK; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
cat >cron.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net10.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><NoWarn>NU1603</NoWarn></PropertyGroup>
  <ItemGroup><PackageReference Include="Coravel" Version="[6.0.2]" /></ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Coravel.Scheduling.Schedule.Cron;

var start = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);
Show("0 6 1 */3 *", "MMM", days: 365);
Show("0 6 1 1-12/3 *", "MMM", days: 365);
Show("*/15 * * * *", "HH:mm", days: 1);
Show("*/45 * * * *", "HH:mm", days: 1);
Show("0 */5 * * *", "HH:mm", days: 1);
Show("0 6 * * 0", "ddd d", days: 31);
Show("0 6 * * 7", "ddd d", days: 31);

void Show(string expression, string format, int days)
{
    var cron = new CronExpression(expression);
    IEnumerable<string> due = Enumerable.Range(0, days * 1440).Select(minute => start.AddMinutes(minute)).Where(time => cron.IsDue(time))
        .Take(5).Select(time => time.ToString(format, System.Globalization.CultureInfo.InvariantCulture));
    Console.WriteLine($"{expression}: {string.Join(", ", due)}".TrimEnd());
}
PROGRAM
dotnet run >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 6 1 */3 *: Mar, Jun, Sep, Dec
0 6 1 1-12/3 *: Jan, Apr, Jul, Oct
*/15 * * * *: 00:00, 00:15, 00:30, 00:45, 01:00
*/45 * * * *: 00:45, 01:45, 02:45, 03:45, 04:45
0 */5 * * *: 05:00, 10:00, 15:00, 20:00
0 6 * * 0: Sun 4, Sun 11, Sun 18, Sun 25
0 6 * * 7:
EXPECTED
