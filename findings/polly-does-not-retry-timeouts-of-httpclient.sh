#!/usr/bin/env bash
# Polly's retry strategy makes one attempt if HttpClient times out, but four if the connection is refused. This affects calls to
# slow servers with the default options. HttpClient throws TaskCanceledException on a timeout. That is an
# OperationCanceledException, the only type that the strategy does not retry.
# Do: call Polly's AddTimeout after AddRetry, because its timeouts are retried.
# Seen with Polly.Core 8.9.1 on .NET 10.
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
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Polly.Core" Version="[8.9.1]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Polly;
using Polly.Retry;

var retry = new RetryStrategyOptions { Delay = TimeSpan.Zero };
TimeSpan soon = TimeSpan.FromMilliseconds(200), later = TimeSpan.FromMinutes(1);
await Try("refused", new ResiliencePipelineBuilder().AddRetry(retry), refuses: true, later);
await Try("timeout of HttpClient", new ResiliencePipelineBuilder().AddRetry(retry), refuses: false, soon);
await Try("timeout of Polly", new ResiliencePipelineBuilder().AddRetry(retry).AddTimeout(soon), refuses: false, later);

static async Task Try(string name, ResiliencePipelineBuilder pipeline, bool refuses, TimeSpan timeout)
{
    var server = new Server(refuses);
    using var client = new HttpClient(server) { Timeout = timeout };
    try
    {
        await pipeline.Build().ExecuteAsync(async cancel => await client.GetAsync("http://localhost/", cancel));
    }
    catch (Exception exception)
    {
        Console.WriteLine($"{name}: {exception.GetType().Name}, tries: {server.Tries}");
    }
}

class Server(bool refuses) : HttpMessageHandler
{
    public int Tries { get; private set; }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        Tries++;
        if (refuses) throw new HttpRequestException("refused");
        await Task.Delay(Timeout.Infinite, cancel);
        return new HttpResponseMessage();
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
refused: HttpRequestException, tries: 4
timeout of HttpClient: TaskCanceledException, tries: 1
timeout of Polly: TimeoutRejectedException, tries: 4
EXPECTED
