#!/usr/bin/env bash
# With five jobs, sqlite-net returns 0 for Table<Job>().Skip(2).Count(), and 5 for Take(2).Count(). Pagination code therefore
# concludes that no more rows follow. SQLite counts first, and then skips or takes from the single result row. A Where after Take
# is also applied first, so "the first two, if they are dead" returns the first two dead jobs.
# Do: use ToList().Count, and always put Where before Take.
# Seen with sqlite-net-pcl 1.11.285 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >pages.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="sqlite-net-pcl" Version="[1.11.285]" />
    <PackageReference Include="SourceGear.sqlite3" Version="[3.53.4]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using SQLite;

using SQLiteConnection database = new(":memory:");
database.CreateTable<Job>();
foreach (string state in (string[])["done", "dead", "done", "dead", "dead"]) database.Insert(new Job { State = state });
TableQuery<Job> jobs = database.Table<Job>().OrderBy(job => job.Id);
Console.WriteLine($"Skip(2): Count {jobs.Skip(2).Count()}, in the list {jobs.Skip(2).ToList().Count}");
Console.WriteLine($"Take(2): Count {jobs.Take(2).Count()}, in the list {jobs.Take(2).ToList().Count}");
Console.WriteLine($"Take(2).Where(dead): {Ids(jobs.Take(2).Where(job => job.State == "dead"))}, " +
    $"of the list {Ids(jobs.Take(2).ToList().Where(job => job.State == "dead"))}");

static string Ids(IEnumerable<Job> jobs) => string.Join(" and ", jobs.Select(job => job.Id));

class Job
{
    [PrimaryKey, AutoIncrement]
    public int Id { get; set; }

    public string State { get; set; } = "";
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Skip(2): Count 0, in the list 3
Take(2): Count 5, in the list 2
Take(2).Where(dead): 2 and 4, of the list 2
EXPECTED
