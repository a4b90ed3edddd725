#!/usr/bin/env bash
# DuckDB reads the TimeOnly 10:00 from Parquet.Net as 04:00, and Parquet.Net reads DuckDB's 10:00 as 01:00. This affects files
# shared with other programs; Parquet.Net reads its own files correctly. The column declares microseconds, but Parquet.Net uses
# ticks, which are a tenth of a microsecond.
# Do: store the time as a string or a number.
# Seen with Parquet.Net 6.1.0 and DuckDB.NET 1.5.6.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >times.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Parquet.Net" Version="[6.1.0]" />
    <PackageReference Include="DuckDB.NET.Data.Full" Version="[1.5.6.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using DuckDB.NET.Data;
using Parquet.Serialization;

Shift[] shifts = [new() { Day = new DateOnly(2026, 7, 1), Start = new TimeOnly(10, 0) }];
using (FileStream file = File.Create("net.parquet")) await ParquetSerializer.SerializeAsync(shifts, file);
using DuckDBConnection duck = new("Data Source=:memory:");
duck.Open();
using DuckDBCommand command = duck.CreateCommand();
command.CommandText = "copy (select date '2026-07-01' as Day, time '10:00' as Start) to 'duck.parquet' (format parquet)";
command.ExecuteNonQuery();

foreach (string name in (string[])["net", "duck"])
{
    using FileStream file = File.OpenRead($"{name}.parquet");
    Shift shift = (await ParquetSerializer.DeserializeAsync<Shift>(file)).Data[0];
    Console.WriteLine($"{name}.parquet by Parquet.Net: {shift.Day:yyyy-MM-dd} {shift.Start:HH:mm}");
    command.CommandText = $"select strftime(Day, '%Y-%m-%d') || ' ' || left(Start::varchar, 5) from '{name}.parquet'";
    Console.WriteLine($"{name}.parquet by DuckDB: {command.ExecuteScalar()}");
}

class Shift
{
    public DateOnly? Day { get; set; }

    public TimeOnly? Start { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
net.parquet by Parquet.Net: 2026-07-01 10:00
net.parquet by DuckDB: 2026-07-01 04:00
duck.parquet by Parquet.Net: 2026-07-01 01:00
duck.parquet by DuckDB: 2026-07-01 10:00
EXPECTED
