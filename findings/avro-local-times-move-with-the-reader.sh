#!/usr/bin/env bash
# Apache Avro for .NET shifts a local-timestamp-millis by the time zone: an opening time of 09:00 written in Berlin is stored as
# 07:00, and read as 03:00 in New York. Avro's specification defines this type for wall-clock times without a zone. The library
# treats it as an instant, like timestamp-millis, but reads it as local time.
# Do: write the time as DateTimeKind.Utc, which stores the correct value, and read the field as a plain long.
# Seen with Apache.Avro 1.12.2 on .NET 10.
# Needs the .NET 10 SDK and time zone data; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >shops.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Apache.Avro" Version="[1.12.2]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Avro;
using Avro.Generic;
using Avro.IO;

const string Shop = """{ "type": "record", "name": "Shop", "fields": [{ "name": "opens", "type": TYPE }] }""";
RecordSchema schema = (RecordSchema)Schema.Parse(Shop.Replace("TYPE", """{ "type": "long", "logicalType": "local-timestamp-millis" }"""));
if (args[0] == "write")
{
    GenericRecord shop = new(schema);
    shop.Add("opens", new DateTime(2026, 7, 1, 9, 0, 0));
    using FileStream file = File.Create("shop.avro");
    new GenericDatumWriter<GenericRecord>(schema).Write(shop, new BinaryEncoder(file));
}
else
{
    GenericRecord shop = Read(schema), plain = Read((RecordSchema)Schema.Parse(Shop.Replace("TYPE", "\"long\"")));
    Console.WriteLine($"{TimeZoneInfo.Local.Id}: opens at {shop["opens"]:HH:mm}; in the file {DateTimeOffset.FromUnixTimeMilliseconds((long)plain["opens"]):HH:mm}");
}

static GenericRecord Read(RecordSchema schema)
{
    using FileStream file = File.OpenRead("shop.avro");
    return new GenericDatumReader<GenericRecord>(schema, schema).Read(null!, new BinaryDecoder(file));
}
PROGRAM
dotnet build -c Release -o program >log || { cat log; exit 1; }
TZ=Europe/Berlin dotnet program/shops.dll write
for zone in Europe/Berlin America/New_York; do TZ="$zone" dotnet program/shops.dll read; done >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Europe/Berlin: opens at 09:00; in the file 07:00
America/New_York: opens at 03:00; in the file 07:00
EXPECTED
