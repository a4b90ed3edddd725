#!/usr/bin/env bash
# If a client resets the connection during the request body and the handler catches the IOException from BodyReader.ReadAsync,
# Kestrel may log status 200. Usually several of ten such requests get 200, and the rest 499, "client closed request", so the log
# undercounts failed uploads. Each 200 is followed by the error "automatic draining of the request body failed ... Reading is
# already in progress".
# Do: call HttpContext.Abort() in the catch block, so that all are logged as 499.
# Seen with ASP.NET Core 10.0.12 on Linux.
# Needs the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >reset.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using System.Net;
using System.Net.Sockets;
using System.Text;

WebApplicationBuilder builder = WebApplication.CreateBuilder();
builder.Logging.ClearProviders().AddSimpleConsole(console => console.SingleLine = true);
builder.WebHost.UseUrls("http://127.0.0.1:0");
WebApplication app = builder.Build();
app.MapPost("/", async (HttpContext http) =>
{
    try
    {
        while (await http.Request.BodyReader.ReadAsync() is { IsCompleted: false } read) http.Request.BodyReader.AdvanceTo(read.Buffer.End);
    }
    catch (IOException)
    {
        if (args.Contains("abort")) http.Abort();
    }
});
await app.StartAsync();
for (int i = 0; i < 10; i++)
{
    using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
    await client.ConnectAsync(IPAddress.Loopback, new Uri(app.Urls.First()).Port);
    await client.SendAsync(Encoding.ASCII.GetBytes("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\nhalf"));
    await Task.Delay(200);
    client.LingerState = new LingerOption(true, 0); // closes with a reset
}
await Task.Delay(1000);
await app.StopAsync();
Console.WriteLine($"runtime {Environment.Version}");
PROGRAM
dotnet build -c Release -v q --nologo >build.log 2>&1 || { cat build.log; exit 1; }
count() { grep -cE "$2" "$1.log" || true; }
for mode in catch abort; do
  dotnet bin/Release/net10.0/reset.dll "$mode" >"$mode.log" 2>&1
  echo "$mode: $(count "$mode" 'Request finished.* - 200 ') finished with 200, $(count "$mode" 'Reading is already in progress') errors; $(grep '^runtime' "$mode.log")"
done
[ "$(count catch 'Request finished.* - 200 ')" -gt 0 ] && [ "$(count catch 'Reading is already in progress')" -gt 0 ] || { echo "changed: after a catch"; exit 1; }
[ "$(count abort 'Request finished.* - 200 ')" -eq 0 ] && [ "$(count abort 'Reading is already in progress')" -eq 0 ] || { echo "changed: after Abort()"; exit 1; }
