#!/usr/bin/env bash
# librdkafka reports an untrusted server certificate as Local_Ssl, but a rejected client certificate as Local_Transport, the code
# of an ordinary disconnect. With TLS 1.3, the client has finished its handshake before the server checks the certificate, so the
# alert arrives with the first read. With TLS 1.2, the code varies between connections. No such error is fatal, so a producer that
# stops or alerts only on Local_Ssl misses the cause. The server is OpenSSL's, because the rejection precedes Kafka's protocol.
# Do: also look for a TLS alert in the reason of a Local_Transport error.
# Seen with Confluent.Kafka 2.16.0, the newest version, which bundles librdkafka 2.16.0.
# Needs the .NET 10 SDK and openssl; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)" server=""
trap '[ -z "$server" ] || kill "$server"; rm -rf "$work"' EXIT
cd "$work"
cat >producer.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Confluent.Kafka" Version="[2.16.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using Confluent.Kafka;

var config = new ProducerConfig
{
    BootstrapServers = args[0],
    SecurityProtocol = SecurityProtocol.Ssl,
    SslCaLocation = args[1],
    SslCertificateLocation = "client.pem",
    SslKeyLocation = "client.key",
};
var rejection = new TaskCompletionSource<Error>(TaskCreationOptions.RunContinuationsAsynchronously);
using var producer = new ProducerBuilder<Null, string>(config)
    .SetLogHandler((_, _) => { })
    .SetErrorHandler((client, error) => _ = error.Reason.Contains(args[2]) && rejection.TrySetResult(error))
    .Build();
Error seen = await rejection.Task.WaitAsync(TimeSpan.FromSeconds(60));
Console.WriteLine($"{args[2]}: {seen.Code}, fatal: {seen.IsFatal}");
PROGRAM
dotnet build -c Release -o program >log || { cat log; exit 1; }
for name in server client; do
  openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj "/CN=$name" -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$name.key" -out "$name.pem" 2>log
done
address=127.0.0.1:29093
openssl s_server -accept "$address" -key server.key -cert server.pem -tls1_3 -quiet -Verify 1 -verify_return_error &>log &
server=$!
dotnet program/producer.dll "$address" client.pem "certificate verify failed" >seen
dotnet program/producer.dll "$address" server.pem "alert unknown ca" >>seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
certificate verify failed: Local_Ssl, fatal: False
alert unknown ca: Local_Transport, fatal: False
EXPECTED
