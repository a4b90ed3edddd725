#!/usr/bin/env bash
# NATS.Net runs some of six jobs twice, although each takes 0.4 seconds and AckWait is one second. The default of 30 seconds is
# affected too: a second worker receives jobs that the first has not started. ConsumeAsync prefetches up to a thousand jobs, whose
# timeouts run while they wait in the client.
# Do: set MaxMsgs = 1 in NatsJSConsumeOpts.
# Seen with NATS.Net 3.4.0 on .NET 10 and nats-server 2.9.10 from Debian 12.
# Needs Debian 12, root and the .NET 10 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'nats-server=2.9.10*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
chroot . nats-server --addr 127.0.0.1 --port -1 --ports_file_dir / --jetstream --store_dir /store --log /log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
cat >jobs.csproj <<'PROJECT'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="NATS.Net" Version="[3.4.0]" />
  </ItemGroup>
</Project>
PROJECT
cat >Program.cs <<'PROGRAM'
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;

await using NatsClient client = new(args[0]);
INatsJSContext jetStream = client.CreateJetStreamContext();
await Work("ahead", null);
await Work("one-by-one", new NatsJSConsumeOpts { MaxMsgs = 1 });

async Task Work(string name, NatsJSConsumeOpts? options)
{
    await jetStream.CreateStreamAsync(new StreamConfig(name, [name]));
    for (int job = 1; job <= 6; job++) await jetStream.PublishAsync(name, job);
    INatsJSConsumer worker = await jetStream.CreateOrUpdateConsumerAsync(name, new ConsumerConfig("worker") { AckWait = TimeSpan.FromSeconds(1) });
    List<int> done = [];
    using CancellationTokenSource end = new(TimeSpan.FromSeconds(8));
    try
    {
        await foreach (INatsJSMsg<int> job in worker.ConsumeAsync<int>(opts: options, cancellationToken: end.Token))
        {
            await Task.Delay(400);
            done.Add(job.Data);
            await job.AckAsync();
        }
    }
    catch (OperationCanceledException)
    {
    }
    Console.WriteLine($"{name}: {done.Distinct().Count()} jobs done, {(done.Count > 6 ? "some twice" : "each once")}");
}
PROGRAM
until url="$(grep -oh 'nats://[^"]*' ./*.ports)"; do sleep 0.1; done 2>log
dotnet run -c Release "$url" >seen
cat seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
ahead: 6 jobs done, some twice
one-by-one: 6 jobs done, each once
EXPECTED
