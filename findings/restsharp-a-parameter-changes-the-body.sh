#!/usr/bin/env bash
# RestSharp sends a POST with both AddJsonBody and AddParameter as multipart/form-data, with the JSON in a part named
# "application/json". A server that expects JSON rejects the request. AddParameter adds a query parameter to a GET, but a form
# field to a POST.
# Do: call AddQueryParameter, which does not change the body.
# Seen with RestSharp 114.1.0 on .NET 10.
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
  <ItemGroup>
    <PackageReference Include="RestSharp" Version="[114.1.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using RestSharp;

using var client = new RestClient(new RestClientOptions("http://localhost/") { ConfigureMessageHandler = _ => new Server() });
await client.ExecuteAsync(new RestRequest("jobs").AddParameter("queue", "mail"));
await client.ExecuteAsync(new RestRequest("jobs", Method.Post).AddJsonBody(new { Type = "mail" }));
await client.ExecuteAsync(new RestRequest("jobs", Method.Post).AddJsonBody(new { Type = "mail" }).AddParameter("queue", "mail"));
await client.ExecuteAsync(new RestRequest("jobs", Method.Post).AddJsonBody(new { Type = "mail" }).AddQueryParameter("queue", "mail"));

class Server : HttpMessageHandler
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        Console.WriteLine($"{request.Method} {request.RequestUri!.PathAndQuery} {request.Content?.Headers.ContentType?.MediaType ?? "without a body"}");
        string body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancel);
        foreach (string line in body.Split("\r\n")) if (line != "" && !line.StartsWith("--")) Console.WriteLine($"    {line}");
        return new HttpResponseMessage();
    }
}
PROGRAM
dotnet run -c Release >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
GET /jobs?queue=mail without a body
POST /jobs application/json
    {"type":"mail"}
POST /jobs multipart/form-data
    Content-Type: application/json; charset=utf-8
    Content-Disposition: form-data; name="application/json"
    {"type":"mail"}
    Content-Type: text/plain; charset=utf-8
    Content-Disposition: form-data; name="queue"
    mail
POST /jobs?queue=mail application/json
    {"type":"mail"}
EXPECTED
