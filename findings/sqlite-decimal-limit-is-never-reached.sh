#!/usr/bin/env bash
# With Microsoft.Data.Sqlite, "having sum(price) > $limit" misses a customer with orders of 10 and 20 if the limit is the decimal
# 5m, but not if it is the double 5.0. This affects money represented as decimals. A decimal is bound as text, which SQLite
# considers greater than any number. SQLite converts the text only when comparing it with a plain numeric column.
# Do: pass the limit as a double.
# Seen with Microsoft.Data.Sqlite 10.0.15 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >sums.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Data.Sqlite" Version="[10.0.15]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Microsoft.Data.Sqlite;

using var connection = new SqliteConnection("Data Source=:memory:");
connection.Open();
using SqliteCommand command = connection.CreateCommand();
command.CommandText = "create table orders (customer text, price real); insert into orders values ('a', 10), ('a', 20)";
command.ExecuteNonQuery();
foreach (string condition in (string[])["where price > $limit", "where price * 2 > $limit", "group by customer having sum(price) > $limit"])
{
    foreach (object limit in (object[])[5.0, 5m])
    {
        command.CommandText = $"select count(*) from (select customer from orders {condition})";
        command.Parameters.Clear();
        command.Parameters.AddWithValue("$limit", limit);
        Console.WriteLine($"{condition}, {limit.GetType().Name}: {command.ExecuteScalar()} found");
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
where price > $limit, Double: 2 found
where price > $limit, Decimal: 2 found
where price * 2 > $limit, Double: 2 found
where price * 2 > $limit, Decimal: 0 found
group by customer having sum(price) > $limit, Double: 1 found
group by customer having sum(price) > $limit, Decimal: 0 found
EXPECTED
