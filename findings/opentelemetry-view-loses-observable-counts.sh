#!/usr/bin/env bash
# If a view keeps only the tag "queue", OpenTelemetry .NET aggregates 10 finished and 20 failed jobs to 20 for an observable
# counter, but to 30 for a plain Counter. Dropping tags to save memory therefore undercounts, and nothing is logged. Only the
# callback's last measurement is kept, so the opposite order yields 10.
# Do: sum the values in the callback, or keep all tags of observable counters.
# Seen with OpenTelemetry 1.21.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >views.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="OpenTelemetry" Version="[1.21.0]" />
    <PackageReference Include="OpenTelemetry.Exporter.InMemory" Version="[1.21.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Diagnostics.Metrics;
using OpenTelemetry;
using OpenTelemetry.Metrics;

foreach (bool hasView in (bool[])[false, true])
{
    using var meter = new Meter("finding");
    List<Metric> seen = [];
    MeterProviderBuilder builder = Sdk.CreateMeterProviderBuilder().AddMeter(meter.Name).AddInMemoryExporter(seen);
    if (hasView) builder.AddView("*", new MetricStreamConfiguration { TagKeys = ["queue"] });
    using MeterProvider provider = builder.Build();

    KeyValuePair<string, object?>[] done = [new("queue", "mail"), new("result", "done")], failed = [new("queue", "mail"), new("result", "failed")];
    Counter<long> counter = meter.CreateCounter<long>("counter");
    counter.Add(10, done);
    counter.Add(20, failed);
    meter.CreateObservableCounter("observable", () => (Measurement<long>[])[new(10, done), new(20, failed)]);
    meter.CreateObservableCounter("reversed", () => (Measurement<long>[])[new(20, failed), new(10, done)]);
    provider.ForceFlush();
    foreach (Metric metric in seen)
    {
        List<long> sums = [];
        foreach (ref readonly MetricPoint point in metric.GetMetricPoints()) sums.Add(point.GetSumLong());
        Console.WriteLine($"{(hasView ? "by queue" : "no view")}: {metric.Name} {string.Join(" and ", sums.Order())}");
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
no view: counter 10 and 20
no view: observable 10 and 20
no view: reversed 10 and 20
by queue: counter 30
by queue: observable 20
by queue: reversed 10
EXPECTED
