using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Hosting;

[Trait("Category", "Long")]
public sealed class RestoreWarningTests
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(365, true)]
    public async Task ARestoreWarnsOfABackupFromTheFuture(int daysAhead, bool warns)
    {
        using var scratch = new Scratch();
        string file = scratch.Path("backup.rq");
        ServerOptions options = TestNode.ReadOptions(ConfigurationSources.Build(Settings(scratch, "original")));
        await using (Node node = NodeStartup.Start(options, NullLogger.Instance, new AheadClock(daysAhead), static _ => { }))
        {
            await Eventually.TrueAsync(() => Task.FromResult(node.IsReady));
            await using FileStream backup = File.Create(file);
            Assert.Equal(NotAppliedReason.None, await node.WriteBackupAsync(backup, null, default));
        }

        TextWriter original = Console.Error;
        await using var error = new StringWriter();
        Console.SetError(error);
        try
        {
            Assert.Equal(0, RaftQueueRestore.Run(file, Settings(scratch, "restored")));
        }
        finally
        {
            Console.SetError(original);
        }

        Assert.Equal(warns, error.ToString().Contains("cluster time is ahead", StringComparison.Ordinal));
    }

    private static string[] Settings(Scratch scratch, string name)
    {
        string peer = ServedNode.FreeAddress();
        string file = scratch.Path($"{name}.json");
        File.WriteAllText(
            file,
            $$"""
            { "RaftQueue": {
                "ClusterId": "test", "NodeId": 1, "DataDirectory": "{{scratch.Path(name)}}",
                "Http": "http://127.0.0.1:0", "Peer": "{{peer}}", "ElectionTimeoutMs": 30000, "RequestTimeoutMs": 30000,
                "Members": [{ "Id": 1, "Peer": "{{peer}}", "Http": "http://127.0.0.1:80" }]
            } }
            """
        );
        return ["--config", file];
    }

    private sealed class AheadClock(int days) : IClock
    {
        private readonly SystemClock _system = new();

        public long MonotonicMicroseconds => _system.MonotonicMicroseconds;

        public long WallUnixMs => _system.WallUnixMs + (days * 86_400_000L);
    }
}
