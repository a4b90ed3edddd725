#!/usr/bin/env bash
# A Microsoft.Extensions.Hosting host exits with code 0 if it stops because a BackgroundService threw. Under systemd or Docker,
# Restart=on-failure therefore does not restart it. RunAsync returns as it does after Ctrl+C, and propagates only exceptions
# thrown during startup.
# Do: upgrade to 11.0.0, where RunAsync throws, or set Environment.ExitCode before the service throws.
# Seen with Microsoft.Extensions.Hosting 10.0.15 on .NET 10; with 11.0.0 RunAsync throws.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >ends.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Extensions.Hosting" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

foreach (IHostedService service in (IHostedService[])[new BreaksLater(), new BreaksAtStart()])
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    builder.Services.AddSingleton(service);
    try
    {
        await builder.Build().RunAsync();
        Console.WriteLine($"{service.GetType().Name}: RunAsync returns, the exit code is {Environment.ExitCode}");
    }
    catch (InvalidOperationException exception)
    {
        Console.WriteLine($"{service.GetType().Name}: RunAsync throws \"{exception.Message}\"");
    }
}

class BreaksLater : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stop)
    {
        await Task.Delay(100, stop);
        throw new InvalidOperationException("the database is gone");
    }
}

class BreaksAtStart : IHostedService
{
    public Task StartAsync(CancellationToken cancel) => throw new InvalidOperationException("the database is gone");

    public Task StopAsync(CancellationToken cancel) => Task.CompletedTask;
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
BreaksLater: RunAsync returns, the exit code is 0
BreaksAtStart: RunAsync throws "the database is gone"
EXPECTED
