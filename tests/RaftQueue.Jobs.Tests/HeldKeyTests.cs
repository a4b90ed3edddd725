using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// An enqueue whose unique key is already held returns the job that holds it, whose result can be a megabyte. The response must
/// stay small, because one entry can contain thousands of such enqueues.
/// </summary>
public sealed class HeldKeyTests : IDisposable
{
    private const int ResultBytes = 500_000;

    private static readonly PlainJob Job = new()
    {
        Key = "k",
        Until = UniqueUntil.Window,
        WindowMs = 1_000_000,
    };

    private readonly Shard _shard = new();

    public HeldKeyTests()
    {
        _shard.Enqueue("q", Job);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q", leaseMs: 60_000), $"\"{new string('r', ResultBytes)}\""));
    }

    public void Dispose() => _shard.Dispose();

    /// <summary>
    /// The response to a duplicate enqueue must omit the existing job's result if that is long. With an idempotency key, the
    /// response is also stored in the replicated state until the key expires.
    /// </summary>
    [Theory]
    [InlineData(null)]
    [InlineData(7)]
    public void ALongResultIsOmittedFromTheResponse(int? key)
    {
        long before = _shard.Replica.Pages.AllocatedPages;
        Assert.All(ResponseLengths(100, key), length => Assert.InRange(length, 10, 2_000));
        Assert.InRange(_shard.Replica.Pages.AllocatedPages - before, 0, 100);
    }

    private List<int> ResponseLengths(int count, int? key)
    {
        var commands = new List<Command>();
        for (int i = 0; i < count; i++)
        {
            byte[] body = Bodies.Enqueue("q", single: true, [Job], key is { } first ? (first + i, 1) : null);
            commands.Add(new Command(CommandType.Enqueue, Replica.Local, (ulong)(1_000 + i), body));
        }

        _shard.Replica.Apply(Entries.Build(_shard.Store.AppliedIndex.Value + 1, _shard.Now, commands));
        return [.. _shard.Replica.Output.Results.Select(result => result.Length)];
    }
}
