#!/usr/bin/env bash
# In {{#if urgent}}, Handlebars.Net treats false, 0 and "" as true in a JsonNode, and true, 1 and "x" as false in a
# Newtonsoft.Json JObject. Emails and pages rendered from JSON therefore say the opposite of the data. Conditions do not unwrap
# these libraries' value objects, although the values render correctly as text.
# Do: give the template a JsonElement, or plain values.
# Seen with Handlebars.Net 2.4.3 and Newtonsoft.Json 13.0.4 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >mails.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Handlebars.Net" Version="[2.4.3]" />
    <PackageReference Include="Newtonsoft.Json" Version="[13.0.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Text.Json;
using System.Text.Json.Nodes;
using HandlebarsDotNet;
using Newtonsoft.Json.Linq;

const string Json = """{ "yes": true, "no": false, "one": 1, "zero": 0, "text": "x", "empty": "" }""";
string[] names = ["yes", "no", "one", "zero", "text", "empty"];
var template = Handlebars.Compile(string.Concat(names.Select(name => $"{{{{#if {name}}}}} {name}{{{{/if}}}}")) + ", text is {{text}}");
Console.WriteLine("plain values:" + template(new { yes = true, no = false, one = 1, zero = 0, text = "x", empty = "" }));
Console.WriteLine("JsonElement:" + template(JsonDocument.Parse(Json).RootElement));
Console.WriteLine("JsonNode:" + template(JsonNode.Parse(Json)));
Console.WriteLine("JObject:" + template(JObject.Parse(Json)));
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
plain values: yes one text, text is x
JsonElement: yes one text, text is x
JsonNode: yes no one zero text empty, text is x
JObject:, text is x
EXPECTED
