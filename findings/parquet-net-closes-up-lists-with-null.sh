#!/usr/bin/env bash
# Parquet.Net reads the list ["a", null, "c"] as ["a", "c"], and an empty list as null, although DuckDB shows that the file is
# correct. This misaligns parallel lists: the third result moves to the second position. Nulls in plain columns are preserved.
# Do: store a sentinel value instead of null, or read the file with DuckDB.
# Seen with Parquet.Net 6.1.0 and DuckDB.NET 1.5.6.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >lists.csproj <<'PROJECT'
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
using System.Text.Json;
using DuckDB.NET.Data;
using Parquet.Serialization;

Batch[] batches =
[
    new() { Id = "x", Results = ["a", "b", "c"] },
    new() { Id = null, Results = ["a", null, "c"] },
    new() { Id = "z", Results = [] },
];
using (FileStream file = File.Create("batches.parquet")) await ParquetSerializer.SerializeAsync(batches, file);
using DuckDBConnection duck = new("Data Source=:memory:");
duck.Open();
using DuckDBCommand command = duck.CreateCommand();
command.CommandText = "select to_json(b)::varchar from 'batches.parquet' b";
using DuckDBDataReader rows = command.ExecuteReader();
using FileStream again = File.OpenRead("batches.parquet");
foreach (Batch batch in (await ParquetSerializer.DeserializeAsync<Batch>(again)).Data)
{
    rows.Read();
    Console.WriteLine($"DuckDB {rows.GetString(0)}, Parquet.Net {JsonSerializer.Serialize(batch)}");
}

class Batch
{
    public string? Id { get; set; }

    public List<string?>? Results { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
DuckDB {"Id":"x","Results":["a","b","c"]}, Parquet.Net {"Id":"x","Results":["a","b","c"]}
DuckDB {"Id":null,"Results":["a",null,"c"]}, Parquet.Net {"Id":null,"Results":["a","c"]}
DuckDB {"Id":"z","Results":[]}, Parquet.Net {"Id":"z","Results":null}
EXPECTED
