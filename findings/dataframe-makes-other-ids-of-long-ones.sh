#!/usr/bin/env bash
# DataFrame.LoadCsv in Microsoft.Data.Analysis loads both of the ids 123456789 and 123456790 as 123456792. This affects long ids
# and large amounts: GroupBy merges two jobs, and 1234567.89 euros lose a cent. All numbers become 32-bit floats, which have seven
# significant digits.
# Do: specify each column's type with dataTypes.
# Seen with Microsoft.Data.Analysis 0.23.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >ids.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.Data.Analysis" Version="[0.23.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Text;
using Microsoft.Data.Analysis;

const string Csv = "id,price\n123456789,1234567.89\n123456790,0.5\n";
Show("guessed types", DataFrame.LoadCsvFromString(Csv));
Show("given types", DataFrame.LoadCsvFromString(Csv, dataTypes: [typeof(long), typeof(decimal)]));

static void Show(string name, DataFrame jobs)
{
    using MemoryStream saved = new();
    DataFrame.SaveCsv(jobs, saved);
    Console.WriteLine($"{name}: {Encoding.UTF8.GetString(saved.ToArray()).Trim().ReplaceLineEndings(" ")}; {jobs.GroupBy("id").Count().Rows.Count} ids");
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
guessed types: id,price 123456792,1234567.88 123456792,0.5; 1 ids
given types: id,price 123456789,1234567.89 123456790,0.5; 2 ids
EXPECTED
