#!/usr/bin/env bash
# Dapper fails with "Error parsing column" when it reads the SQLite values 1 and 2.5 into a class with "double Seconds". Untyped
# columns, such as values from JSON, therefore work until the first fraction appears. Dapper assumes that every row has the first
# row's type, but SQLite types each value separately.
# Do: write "cast(... as real)" in the query.
# Seen with Dapper 2.1.89 and Microsoft.Data.Sqlite 10.0.15 on .NET 10.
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
    <PackageReference Include="Dapper" Version="[2.1.89]" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Dapper;
using Microsoft.Data.Sqlite;

using var connection = new SqliteConnection("Data Source=:memory:");
connection.Open();
foreach ((string first, string second) in ((string, string)[])[("1", "2"), ("1.5", "2.5"), ("1", "2.5"), ("2.5", "1")])
{
    connection.Execute("drop table if exists jobs; create table jobs (result text)");
    foreach (string seconds in (string[])[first, second])
        connection.Execute("insert into jobs values (@result)", new { result = $$"""{ "seconds": {{seconds}} }""" });
    const string Seconds = "json_extract(result, '$.seconds')";
    Console.WriteLine($"{first}, {second}: " +
        $"class {Try(() => connection.Query<Job>($"select {Seconds} as Seconds from jobs").Select(job => job.Seconds))}; " +
        $"double {Try(() => connection.Query<double>($"select {Seconds} from jobs"))}; " +
        $"class after cast {Try(() => connection.Query<Job>($"select cast({Seconds} as real) as Seconds from jobs").Select(job => job.Seconds))}");
}

static string Try(Func<IEnumerable<double>> read)
{
    try
    {
        return string.Join(", ", read());
    }
    catch (System.Data.DataException exception)
    {
        return exception.Message;
    }
}

class Job
{
    public double Seconds { get; set; }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
1, 2: class 1, 2; double 1, 2; class after cast 1, 2
1.5, 2.5: class 1.5, 2.5; double 1.5, 2.5; class after cast 1.5, 2.5
1, 2.5: class Error parsing column 0 (Seconds=2.5 - Double); double 1, 2.5; class after cast 1, 2.5
2.5, 1: class Error parsing column 0 (Seconds=1 - Int64); double 2.5, 1; class after cast 2.5, 1
EXPECTED
