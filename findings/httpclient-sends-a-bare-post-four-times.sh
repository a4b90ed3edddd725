#!/usr/bin/env bash
# .NET's HttpClient sends a POST without a body four times before it throws, if the server does the work and dies before
# responding. Whatever the call starts is started four times. HttpClient bases the retry on whether it has begun to send a body,
# not on the method.
# Do: send a body, even new StringContent(""), so that the request is sent once.
# Seen with .NET 10.0 on Linux.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >post.csproj <<'PROJECT'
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
using System.Net;
using System.Net.Sockets;

int requests = 0;
var listener = new TcpListener(IPAddress.Loopback, 0);
listener.Start();
_ = Task.Run(async () =>
{
    while (true)
    {
        using TcpClient connection = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(connection.GetStream());
        int length = 0;
        for (string? line; !string.IsNullOrEmpty(line = await reader.ReadLineAsync());)
            if (line.StartsWith("Content-Length: ")) length = int.Parse(line[16..]);
        if (length > 0) await reader.ReadBlockAsync(new char[length]);
        requests++;
        await Task.Delay(200); // the work; then the connection is closed without an answer
    }
});

using var client = new HttpClient();
foreach (var (name, content) in new[] { ("no body", null), ("an empty body", new StringContent("")), ("a body", new StringContent("{}")) })
{
    requests = 0;
    try { await client.PostAsync($"http://{listener.LocalEndpoint}/jobs", content); }
    catch (HttpRequestException e) { Console.WriteLine($"POST with {name}: {e.HttpRequestError}, {requests} at the server"); }
}
PROGRAM
dotnet run -c Release | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
POST with no body: ResponseEnded, 4 at the server
POST with an empty body: ResponseEnded, 1 at the server
POST with a body: ResponseEnded, 1 at the server
EXPECTED
