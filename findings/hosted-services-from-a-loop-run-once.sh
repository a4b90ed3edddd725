#!/usr/bin/env bash
# Microsoft.Extensions.Hosting runs only one worker, and logs nothing, if a loop over three queues calls AddHostedService(_ => new
# Worker(queue)). Only the first queue is processed. A hosted service is skipped if its type is already registered, even with a
# different factory.
# Do: call AddSingleton<IHostedService> with the same factory.
# Seen with Microsoft.Extensions.Hosting 10.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >workers.csproj <<'PROJECT'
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

foreach (string way in (string[])["AddHostedService", "AddSingleton<IHostedService>"])
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    List<string> started = [];
    foreach (string queue in (string[])["mail", "bills", "images"])
    {
        if (way == "AddHostedService") builder.Services.AddHostedService(_ => new Worker(queue, started));
        else builder.Services.AddSingleton<IHostedService>(_ => new Worker(queue, started));
    }
    using IHost host = builder.Build();
    await host.StartAsync();
    await host.StopAsync();
    Console.WriteLine($"{way}: {string.Join(", ", started)}");
}

class Worker(string queue, List<string> started) : IHostedService
{
    public Task StartAsync(CancellationToken cancel)
    {
        started.Add(queue);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancel) => Task.CompletedTask;
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
AddHostedService: mail
AddSingleton<IHostedService>: mail, bills, images
EXPECTED
