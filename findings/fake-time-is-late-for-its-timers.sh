#!/usr/bin/env bash
# When .NET's FakeTimeProvider is advanced by 3 seconds, every callback of a one-second timer sees the time 3, instead of 1, 2 and
# 3. This affects tests of timers and delays: a loop with a one-second delay iterates once instead of three times. The provider
# sets the final time before it fires the timers.
# Do: advance the clock by one second three times.
# Seen with Microsoft.Extensions.TimeProvider.Testing 10.11.1 and Microsoft.Reactive.Testing 6.1.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >clock.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.TimeProvider.Testing" Version="[10.11.1]" />
    <PackageReference Include="Microsoft.Reactive.Testing" Version="[6.1.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Reactive.Concurrency;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Reactive.Testing;

TimeSpan second = TimeSpan.FromSeconds(1);
foreach (int[] steps in (int[][])[[3], [1, 1, 1]])
{
    var clock = new FakeTimeProvider();
    List<int> seen = [];
    int rounds = 0;
    using ITimer timer = clock.CreateTimer(_ => seen.Add(clock.GetUtcNow().Second), null, second, second);
    _ = Loop();
    foreach (int step in steps)
    {
        clock.Advance(step * second);
        await Task.Delay(200); // real time, for the loop
    }
    Console.WriteLine($"FakeTimeProvider by {string.Join(", ", steps)}: the timer sees {string.Join(", ", seen)}; rounds of a loop: {rounds}");

    async Task Loop()
    {
        while (true)
        {
            await Task.Delay(second, clock);
            rounds++;
        }
    }
}

var scheduler = new TestScheduler();
List<int> times = [];
using IDisposable periodic = scheduler.SchedulePeriodic(second, () => times.Add(scheduler.Now.Second));
scheduler.AdvanceBy(3 * second.Ticks);
Console.WriteLine($"TestScheduler by 3: the timer sees {string.Join(", ", times)}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
FakeTimeProvider by 3: the timer sees 3, 3, 3; rounds of a loop: 1
FakeTimeProvider by 1, 1, 1: the timer sees 1, 2, 3; rounds of a loop: 3
TestScheduler by 3: the timer sees 1, 2, 3
EXPECTED
