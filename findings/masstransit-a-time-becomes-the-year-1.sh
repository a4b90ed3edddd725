#!/usr/bin/env bash
# MassTransit publishes "new { Due = DateTime.UtcNow, Price = 9.5 }" with the year 1 and the price 0 if the contract declares a
# DateTimeOffset and a decimal. This affects anonymous objects. MassTransit converts strings, and DateTimeOffset to DateTime, but
# silently omits values that it cannot convert.
# Do: use the contract's types: new DateTimeOffset(due) and 9.5m.
# Seen with MassTransit 8.5.12 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >messages.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="MassTransit" Version="[8.5.12]" />
    <PackageReference Include="Microsoft.Extensions.DependencyInjection" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Globalization;
using MassTransit;
using MassTransit.Testing;
using Messages;
using Microsoft.Extensions.DependencyInjection;

await using ServiceProvider services = new ServiceCollection().AddMassTransitTestHarness(TextWriter.Null, _ => { }).BuildServiceProvider();
ITestHarness harness = services.GetRequiredService<ITestHarness>();
await harness.Start();
DateTime noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);
await Publish("DateTimeOffset and decimal", new { Due = new DateTimeOffset(noon), Price = 9.5m });
await Publish("two strings", new { Due = "2026-07-01T12:00:00Z", Price = "9.5" });
await Publish("DateTime and double", new { Due = noon, Price = 9.5 });

async Task Publish(string name, object values)
{
    await harness.Bus.Publish<Order>(values);
    Order order = harness.Published.Select<Order>().Last().Context.Message;
    Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{name}: {order.Due:yyyy-MM-dd HH:mm}, {order.Price}"));
}

namespace Messages
{
    public interface Order
    {
        DateTimeOffset Due { get; }

        decimal Price { get; }
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
DateTimeOffset and decimal: 2026-07-01 12:00, 9.5
two strings: 2026-07-01 12:00, 9.5
DateTime and double: 0001-01-01 00:00, 0
EXPECTED
