#!/usr/bin/env bash
# NCalc evaluates "queue + id" to the number 0 for the strings "007" and "-7", but to "mail-7" for "mail" and "-7". This affects
# concatenating strings that may contain only digits: "12" plus "34" is 46. Numeric strings are added as numbers but compared as
# strings, so "10" > "9" is false.
# Do: set ExpressionOptions.StringConcat, which always concatenates strings.
# Seen with NCalcSync 7.4.0 on .NET 10.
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
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="NCalcSync" Version="[7.4.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using NCalc;

foreach (ExpressionOptions options in (ExpressionOptions[])[ExpressionOptions.None, ExpressionOptions.StringConcat])
{
    foreach ((string queue, string id) in ((string, string)[])[("mail", "-7"), ("007", "-7"), ("12", "34")])
    {
        object? sum = new Expression("queue + id", options) { Parameters = { ["queue"] = queue, ["id"] = id } }.Evaluate();
        Console.WriteLine($"{options}: \"{queue}\" + \"{id}\" is {(sum is string ? $"\"{sum}\"" : sum)}");
    }
}
Console.WriteLine($"\"10\" > \"9\" is {new Expression("'10' > '9'").Evaluate()}, \"10\" > 9 is {new Expression("'10' > 9").Evaluate()}");
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
None: "mail" + "-7" is "mail-7"
None: "007" + "-7" is 0
None: "12" + "34" is 46
StringConcat: "mail" + "-7" is "mail-7"
StringConcat: "007" + "-7" is "007-7"
StringConcat: "12" + "34" is "1234"
"10" > "9" is False, "10" > 9 is True
EXPECTED
