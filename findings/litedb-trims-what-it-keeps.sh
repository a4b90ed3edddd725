#!/usr/bin/env bash
# LiteDB stores the strings "  indented", "line\n" and "" as "indented", "line" and null. This affects strings that must be stored
# verbatim: a query for Text == "" finds nothing, and neither does a lookup of the id " a". The mapper makes these changes; a
# BsonDocument is stored unchanged.
# Do: set TrimWhitespace and EmptyStringToNull of the BsonMapper to false.
# Seen with LiteDB 5.0.21 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >texts.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="LiteDB" Version="[5.0.21]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using LiteDB;

foreach (bool careful in (bool[])[false, true])
{
    var mapper = new BsonMapper();
    if (careful) mapper.TrimWhitespace = mapper.EmptyStringToNull = false;
    using var database = new LiteDatabase(new MemoryStream(), mapper);
    ILiteCollection<Note> notes = database.GetCollection<Note>();
    notes.Insert([new Note("1", "  indented"), new Note("2", "line\n"), new Note("3", ""), new Note(" a", "x")]);
    string texts = System.Text.Json.JsonSerializer.Serialize(notes.FindAll().OrderBy(note => note.Id.Trim()).Select(note => note.Text));
    Console.WriteLine($"{(careful ? "switched off" : "default")}: {texts}, {notes.Count(note => note.Text == "")} empty");
    Console.WriteLine($"the id \" a\" is {(notes.FindById(" a") is null ? "not found" : "found")}");
}
using var plain = new LiteDatabase(new MemoryStream());
plain.GetCollection("notes").Insert(new BsonDocument { ["_id"] = " a", ["Text"] = "  indented" });
Console.WriteLine($"BsonDocument: {plain.GetCollection("notes").FindById(" a")}");

record Note(string Id, string Text);
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
default: ["indented","line",null,"x"], 0 empty
the id " a" is not found
switched off: ["  indented","line\n","","x"], 1 empty
the id " a" is found
BsonDocument: {"_id":" a","Text":"  indented"}
EXPECTED
