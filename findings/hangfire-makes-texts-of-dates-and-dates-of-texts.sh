#!/usr/bin/env bash
# For a parameter of type object, Hangfire passes an enqueued DateTime as a string, and the string "2026-07-01T12:00:00Z" as a
# DateTime. A cast then fails in the job, not at enqueue time. In a Dictionary<string, object>, both values arrive as DateTime.
# Do: declare parameters with their specific types, DateTime and string.
# Seen with Hangfire 1.8.25 and Hangfire.InMemory 1.0.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >jobs.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Hangfire.Core" Version="[1.8.25]" />
    <PackageReference Include="Hangfire.InMemory" Version="[1.0.0]" />
    <PackageReference Include="Newtonsoft.Json" Version="[13.0.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Hangfire;

GlobalConfiguration.Configuration.UseInMemoryStorage();
DateTime noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);
const string Text = "2026-07-01T12:00:00Z";
Dictionary<string, object> values = new() { ["date"] = noon, ["text"] = Text };
BackgroundJob.Enqueue(() => Jobs.Typed(noon, Text));
BackgroundJob.Enqueue(() => Jobs.Objects(noon, Text));
BackgroundJob.Enqueue(() => Jobs.Values(values));
using BackgroundJobServer server = new(new BackgroundJobServerOptions { WorkerCount = 1 });
Jobs.Done.Wait();

public static class Jobs
{
    public static CountdownEvent Done { get; } = new(3);

    public static void Typed(DateTime date, string text) => Show("typed", date, text);

    public static void Objects(object date, object text) => Show("objects", date, text);

    public static void Values(Dictionary<string, object> values) => Show("dictionary", values["date"], values["text"]);

    private static void Show(string name, object date, object text)
    {
        Console.WriteLine($"{name}: the date is a {date.GetType().Name}, the text a {text.GetType().Name}");
        Done.Signal();
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
typed: the date is a DateTime, the text a String
objects: the date is a String, the text a DateTime
dictionary: the date is a DateTime, the text a DateTime
EXPECTED
