#!/usr/bin/env bash
# AsyncEnumerableEx.Merge in System.Interactive.Async reads two queues concurrently if they are in an array. If they are in a
# List, it waits for the first to end, which a queue never does, so only the first queue's jobs arrive. For anything but an array,
# Merge behaves like Concat.
# Do: call ToArray() on the list.
# Seen with System.Interactive.Async 7.0.1 on .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >queues.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="System.Interactive.Async" Version="[7.0.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Threading.Channels;

await Show("array", queues => AsyncEnumerableEx.Merge(queues));
await Show("list", queues => AsyncEnumerableEx.Merge(queues.ToList()));

static async Task Show(string name, Func<IAsyncEnumerable<string>[], IAsyncEnumerable<string>> merge)
{
    Channel<string> mails = Channel.CreateUnbounded<string>(), bills = Channel.CreateUnbounded<string>();
    mails.Writer.TryWrite("a mail");
    bills.Writer.TryWrite("a bill");
    using CancellationTokenSource enough = new(TimeSpan.FromSeconds(2));
    List<string> jobs = [];
    try
    {
        await foreach (string job in merge([mails.Reader.ReadAllAsync(enough.Token), bills.Reader.ReadAllAsync(enough.Token)])) jobs.Add(job);
    }
    catch (Exception) when (enough.IsCancellationRequested)
    {
        Console.WriteLine($"{name}: {string.Join(", ", jobs)}");
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
array: a mail, a bill
list: a mail
EXPECTED
