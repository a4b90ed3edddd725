#!/usr/bin/env bash
# DotNext's SimpleStateMachine keeps a snapshot whose transfer has broken off. If the node restarts before another transfer
# succeeds, it reports index 50,000 as applied with only 25,000 of the 50,000 values, and raises no error. This affects every
# follower that receives snapshots, unless their format reveals a truncation.
# Do: end each snapshot with a checksum, and verify it in RestoreAsync.
# Seen with DotNext.Net.Cluster 6.12.2 on .NET 10.
# Needs the .NET 11 SDK; exits with 1 if the behavior has changed.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
cd "$dir"

cat > try.csproj <<'EOF'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="DotNext.Net.Cluster" Version="6.12.2" /></ItemGroup>
</Project>
EOF

cat > Program.cs <<'EOF'
using System.Buffers;
using System.Diagnostics;
using System.Runtime.InteropServices;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

Console.WriteLine("DotNext.Net.Cluster " + FileVersionInfo.GetVersionInfo(typeof(RaftCluster).Assembly.Location).FileVersion);

var (numbers, log) = await OpenAsync(args[0]);
for (var i = 1; i <= 10; i++)
    await log.AppendAsync(new BinaryLogEntry { Term = 1, Content = BitConverter.GetBytes(i) });
await log.CommitAsync(10);
await log.WaitForApplyAsync(10);
Console.WriteLine($"ten numbers written:       {Show(numbers, log)}");

try
{
    // This is the call by which a follower takes a snapshot from its leader.
    await log.AppendAsync(new BrokenSnapshot(), startIndex: 50_000);
}
catch (IOException e)
{
    Console.WriteLine($"snapshot of 50,000 breaks: IOException: {e.Message}");
}

var before = (log.LastAppliedIndex, numbers.Values.Count);
Console.WriteLine($"the log after that:        {Show(numbers, log)}");
await log.DisposeAsync();

(numbers, log) = await OpenAsync(args[0]);
await log.InitializeAsync();
Console.WriteLine($"closed and opened again:   {Show(numbers, log)}");
var after = (log.LastAppliedIndex, numbers.Values.Count);
await log.DisposeAsync();
return before == (10, 10) && after is (50_000, < 50_000) ? 0 : 1;

static async Task<(Numbers, WriteAheadLog)> OpenAsync(string folder)
{
    var numbers = new Numbers(new DirectoryInfo(folder + "/snapshots"));
    await numbers.RestoreAsync();
    return (numbers, new WriteAheadLog(new() { Location = folder + "/log" }, numbers));
}

static string Show(Numbers numbers, WriteAheadLog log) =>
    $"committed {log.LastCommittedEntryIndex}, applied {log.LastAppliedIndex}, numbers in the state: {numbers.Values.Count}";

sealed class BrokenSnapshot : IRaftLogEntry
{
    public long Term => 1;
    public DateTimeOffset Timestamp => default;
    public bool IsSnapshot => true;
    long? IDataTransferObject.Length => 50_000 * sizeof(int);
    bool IDataTransferObject.IsReusable => false;

    async ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
    {
        var half = Enumerable.Range(1, 25_000).ToArray();
        await writer.WriteAsync(MemoryMarshal.AsBytes(half.AsSpan()).ToArray(), null, token);
        throw new IOException("Connection reset by peer");
    }
}

sealed class Numbers(DirectoryInfo folder) : SimpleStateMachine(folder)
{
    public List<int> Values { get; } = [];

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        if (entry.TryGetPayload(out var bytes))
            Values.Add(BitConverter.ToInt32(bytes.ToArray()));
        return new(false);
    }

    protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) =>
        writer.Invoke(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(Values)).ToArray(), token);

    protected override async ValueTask RestoreAsync(FileInfo snapshot, CancellationToken token)
    {
        Values.Clear();
        Values.AddRange(MemoryMarshal.Cast<byte, int>(await File.ReadAllBytesAsync(snapshot.FullName, token)));
    }
}
EOF

dotnet build -v q -nodeReuse:false -p:UseSharedCompilation=false -o out > build.log 2>&1 || { cat build.log; exit 2; }
if dotnet out/try.dll "$dir/data"; then
  echo "As stated: half a snapshot counts as a whole one after a restart."
else
  echo "DIFFERS from what this script states."
  exit 1
fi
