#!/usr/bin/env bash
# An ActionBlock of System.Threading.Tasks.Dataflow drops the second of three messages if HttpClient times out while sending it,
# and still ends as "ran to completion". Completion therefore misses this failure, although it reports a refused connection.
# HttpClient throws TaskCanceledException on a timeout, and a block ignores every OperationCanceledException.
# Do: catch the exception in the block, and throw a TimeoutException, which faults the block.
# Seen with .NET 10.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >calls.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Threading.Tasks.Dataflow;

foreach (string trouble in (string[])["timeout of HttpClient", "timeout of WaitAsync", "refused"])
{
    List<int> sent = [];
    using var client = new HttpClient(new Server(trouble)) { Timeout = TimeSpan.FromSeconds(1) };
    var block = new ActionBlock<int>(async message =>
    {
        await client.GetAsync($"http://localhost/{message}");
        sent.Add(message);
    });
    for (int message = 1; message <= 3; message++) block.Post(message);
    block.Complete();
    await Task.WhenAny(block.Completion);
    string error = block.Completion.Exception?.InnerException?.GetType().Name ?? "no exception";
    Console.WriteLine($"{trouble}: sent {string.Join(" and ", sent)}, {block.Completion.Status}, {error}");
}

class Server(string trouble) : HttpMessageHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        if (request.RequestUri!.AbsolutePath != "/2") return new HttpResponseMessage();
        if (trouble == "refused") throw new HttpRequestException(trouble);
        Task never = Task.Delay(Timeout.Infinite, cancel);
        await (trouble == "timeout of WaitAsync" ? never.WaitAsync(TimeSpan.FromMilliseconds(100)) : never);
        return new HttpResponseMessage();
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
timeout of HttpClient: sent 1 and 3, RanToCompletion, no exception
timeout of WaitAsync: sent 1, Faulted, TimeoutException
refused: sent 1, Faulted, HttpRequestException
EXPECTED
