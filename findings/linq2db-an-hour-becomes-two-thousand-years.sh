#!/usr/bin/env bash
# linq2db with SQLite writes a TimeSpan of one hour and reads it as more than two thousand years, from a table that it created
# itself. This affects stored durations. It parses the column's "01:00:00" as that time today, and returns the time elapsed since
# the year 1. Microsoft.Data.Sqlite reads the same table correctly.
# Do: store the duration as a number, with [Column(DataType = DataType.Int64)].
# Seen with linq2db 6.6.0 and Microsoft.Data.Sqlite 10.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >durations.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="linq2db" Version="[6.6.0]" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using LinqToDB;
using LinqToDB.Data;
using LinqToDB.Mapping;
using Microsoft.Data.Sqlite;

using DataConnection database = new(new DataOptions().UseSQLite("Data Source=jobs.db", LinqToDB.DataProvider.SQLite.SQLiteProvider.Microsoft));
database.CreateTable<Job>();
database.Insert(new Job { Took = TimeSpan.FromHours(1), TookAsNumber = TimeSpan.FromHours(1) });
Job job = database.GetTable<Job>().Single();
Console.WriteLine($"linq2db: {(job.Took.TotalDays > 2000 * 365 ? "more than two thousand years" : job.Took)}, as a number {job.TookAsNumber}");

using SqliteConnection connection = new("Data Source=jobs.db");
connection.Open();
using SqliteCommand command = new("select Took from Job", connection);
using SqliteDataReader row = command.ExecuteReader();
row.Read();
Console.WriteLine($"Microsoft.Data.Sqlite: {row.GetTimeSpan(0)}, in the column {row.GetString(0)}");

class Job
{
    [Column]
    public TimeSpan Took { get; set; }

    [Column(DataType = DataType.Int64)]
    public TimeSpan TookAsNumber { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
linq2db: more than two thousand years, as a number 01:00:00
Microsoft.Data.Sqlite: 01:00:00, in the column 01:00:00
EXPECTED
