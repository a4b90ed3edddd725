#!/usr/bin/env bash
# .NET's HttpClient sometimes throws a bare SocketException ("Transport endpoint is not connected") instead of the documented
# HttpRequestException when a server resets a connection right after accepting it. Servers and load balancers do that at their
# connection limit and while they shut down. The handler reads the socket's remote address after connecting, outside the code that
# wraps errors. A retry loop that catches HttpRequestException therefore ends in the very situation it was written for.
# Do: catch SocketException as well, and treat it as a failure to connect.
# Seen with .NET 10.0 on Linux. Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >reset.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Net;
using System.Net.Sockets;

await RunAsync("reset after the request", readsRequest: true, attempts: 2_000);
await RunAsync("reset after accept", readsRequest: false, attempts: 200_000);

static async Task RunAsync(string name, bool readsRequest, int attempts)
{
    var listener = new TcpListener(IPAddress.Loopback, 0);
    listener.Start();
    new Thread(() =>
    {
        while (true)
        {
            using Socket connection = listener.AcceptSocket();
            if (readsRequest) connection.Receive(new byte[4096]);
            connection.LingerState = new LingerOption(true, 0);
        }
    }) { IsBackground = true }.Start();

    using var client = new HttpClient();
    var seen = new SortedSet<string>();
    for (int i = 0; i < attempts && seen.Count < 2; i++)
    {
        try { await client.PostAsync($"http://{listener.LocalEndpoint}/", new StringContent("{}")); }
        catch (Exception exception) { seen.Add(exception.GetType().Name); }
    }
    Console.WriteLine($"{name}: {string.Join(", ", seen)}");
}
PROGRAM
dotnet run -c Release | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
reset after the request: HttpRequestException
reset after accept: HttpRequestException, SocketException
EXPECTED
