#!/usr/bin/env bash
# Serilog logs "Job {job-id} of 17 done" for "Job {job-id} of {queue} done" with the values 17 and "mail". This breaks searches by
# field, because "queue" contains the id. Names may contain only letters, digits, underscores and dots, so {job-id} is literal
# text, and its value goes to the next placeholder. Microsoft.Extensions.Logging accepts hyphens.
# Do: write {job_id}.
# Seen with Serilog 4.4.0 and Microsoft.Extensions.Logging 10.0.15 on .NET 10; 4.4.2 is also affected.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >names.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Serilog" Version="[4.4.0]" />
    <PackageReference Include="Microsoft.Extensions.Logging" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Microsoft.Extensions.Logging;
using Serilog.Core;
using Serilog.Events;

Logger serilog = new Serilog.LoggerConfiguration().WriteTo.Sink(new Output()).CreateLogger();
using ILoggerFactory factory = LoggerFactory.Create(builder => builder.AddProvider(new Output()));
foreach (string name in (string[])["job_id", "job.id", "job-id"])
{
    serilog.Information($"Job {{{name}}} of {{queue}} done", 17, "mail");
    factory.CreateLogger("").LogInformation($"Job {{{name}}} of {{queue}} done", 17, "mail");
}

class Output : ILogEventSink, ILoggerProvider, Microsoft.Extensions.Logging.ILogger
{
    public void Emit(LogEvent one) => Console.WriteLine($"Serilog: {one.RenderMessage()}, queue is {one.Properties["queue"]}");

    public void Log<T>(LogLevel level, EventId id, T state, Exception? exception, Func<T, Exception?, string> format) =>
        Console.WriteLine($"Microsoft: {format(state, exception)}");

    public Microsoft.Extensions.Logging.ILogger CreateLogger(string category) => this;

    public IDisposable? BeginScope<T>(T state) where T : notnull => null;

    public bool IsEnabled(LogLevel level) => true;

    public void Dispose()
    {
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Serilog: Job 17 of "mail" done, queue is "mail"
Microsoft: Job 17 of mail done
Serilog: Job 17 of "mail" done, queue is "mail"
Microsoft: Job 17 of mail done
Serilog: Job {job-id} of 17 done, queue is 17
Microsoft: Job 17 of mail done
EXPECTED
