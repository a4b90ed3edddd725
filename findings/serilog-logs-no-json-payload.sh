#!/usr/bin/env bash
# Serilog logs "JsonElement { ValueKind: Object }" for "{@Payload}" if the payload is a JsonElement, even one nested in another
# object. The contents of untyped JSON payloads are therefore missing from the log. Serilog logs public properties, and ValueKind
# is the only one.
# Do: write "{Payload}" without the @ to log the JSON. A JsonNode, however, is then logged as "[to, ann]".
# Seen with Serilog 4.4.0 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >payloads.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Serilog" Version="[4.4.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Text.Json;
using System.Text.Json.Nodes;
using Serilog;
using Serilog.Core;
using Serilog.Events;

const string Json = """{ "to": "ann" }""";
Logger log = new LoggerConfiguration().WriteTo.Sink(new Output()).CreateLogger();
log.Information("{@Payload}", new { to = "ann" });
log.Information("{Payload}", JsonDocument.Parse(Json).RootElement);
log.Information("{@Payload}", JsonDocument.Parse(Json).RootElement);
log.Information("{@Payload}", new { Payload = JsonDocument.Parse(Json).RootElement });
log.Information("{Payload}", JsonNode.Parse(Json));

class Output : ILogEventSink
{
    public void Emit(LogEvent one) => Console.WriteLine($"{one.MessageTemplate.Text}: {one.Properties["Payload"]}");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{@Payload}: { to: "ann" }
{Payload}: "{ \"to\": \"ann\" }"
{@Payload}: JsonElement { ValueKind: Object }
{@Payload}: { Payload: JsonElement { ValueKind: Object } }
{Payload}: ["[to, ann]"]
EXPECTED
