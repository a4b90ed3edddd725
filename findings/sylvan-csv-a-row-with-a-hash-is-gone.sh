#!/usr/bin/env bash
# Sylvan.Data.Csv reads only one of the rows "#sales,3", "general,7" and "#support,5", because it skips rows that begin with #.
# This affects lists of channels or tickets. RFC 4180 defines no comments, and a quoted "#sales" is read correctly. DuckDB skips
# such rows only if the rest of the column is numeric: it reads two of the tickets 17, #18 and 19.
# Do: set Comment = '\0' in Sylvan's options, and comment = '' in DuckDB's.
# Seen with Sylvan.Data.Csv 1.4.4 and DuckDB.NET 1.5.6.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >rows.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Sylvan.Data.Csv" Version="[1.4.4]" />
    <PackageReference Include="DuckDB.NET.Data.Full" Version="[1.5.6.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using DuckDB.NET.Data;
using Sylvan.Data.Csv;

using DuckDBConnection duck = new("Data Source=:memory:");
duck.Open();
using DuckDBCommand command = duck.CreateCommand();
foreach (string csv in (string[])["channel,count\n#sales,3\ngeneral,7\n#support,5\n", "channel,count\n\"#sales\",3\ngeneral,7\n", "ticket,count\n17,3\n#18,7\n19,5\n"])
{
    Console.WriteLine(csv.Trim().Replace('\n', ' '));
    using CsvDataReader rows = CsvDataReader.Create(new StringReader(csv));
    Show("Sylvan", Read(rows));
    using CsvDataReader allRows = CsvDataReader.Create(new StringReader(csv), new CsvDataReaderOptions { Comment = '\0' });
    Show("Sylvan with Comment", Read(allRows));
    File.WriteAllText("rows.csv", csv);
    foreach (string option in (string[])["", ", comment = ''"])
    {
        command.CommandText = $"from read_csv('rows.csv'{option})";
        using DuckDBDataReader table = command.ExecuteReader();
        Show($"DuckDB{option}", Read(table));
    }
}

static List<string> Read(System.Data.Common.DbDataReader rows)
{
    List<string> names = [];
    while (rows.Read()) names.Add(rows.GetValue(0).ToString()!);
    return names;
}

static void Show(string name, List<string> names) => Console.WriteLine($"  {name}: {string.Join(", ", names)}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
channel,count #sales,3 general,7 #support,5
  Sylvan: general
  Sylvan with Comment: #sales, general, #support
  DuckDB: #sales, general, #support
  DuckDB, comment = '': #sales, general, #support
channel,count "#sales",3 general,7
  Sylvan: #sales, general
  Sylvan with Comment: #sales, general
  DuckDB: #sales, general
  DuckDB, comment = '': #sales, general
ticket,count 17,3 #18,7 19,5
  Sylvan: 17, 19
  Sylvan with Comment: 17, #18, 19
  DuckDB: 17, 19
  DuckDB, comment = '': 17, #18, 19
EXPECTED
