using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Recovery;

/// <summary>A shard that keeps its log, so that a test can rebuild the state that it had at any earlier entry.</summary>
internal sealed class LoggedShard(ushort id) : IDisposable
{
    private readonly List<byte[]> _log = [];

    public Replica Replica { get; } = new(checkReads: false, shard: id);

    public JobStore Store => Replica.Store;

    public byte[] EncodedLog => [.. _log.SelectMany(entry => entry)];

    public int Entries => _log.Count;

    /// <summary>The job ids that the last command returned.</summary>
    public List<JobId> Ids { get; } = [];

    /// <summary>The lease tokens that the last command returned.</summary>
    public List<LeaseToken> Tokens { get; } = [];

    public ResultCode Run(long nowMs, CommandType type, byte[] body)
    {
        Apply(nowMs, [new Command(type, Replica.Local, (ulong)Store.AppliedIndex.Next.Value, body)], ClusterVersions.None);
        Ids.Clear();
        Tokens.Clear();
        ResultText.Of(type, single: false, Assert.Single(Replica.Results()), Ids, Tokens);
        return Assert.Single(Replica.Output.Codes);
    }

    public void RaiseVersion(long nowMs, byte version) => Apply(nowMs, [], version);

    /// <summary>Does what <c>raftqueue restore</c> and the first entry of the new cluster do.</summary>
    public void Restore(long nowMs)
    {
        Replica.Reopen();
        Store.SkipNumbersAfterRestore();
        Apply(
            nowMs,
            [new Command((CommandType)CommandFrame.RestoredMembershipType, Incarnation.None, 0, [])],
            ClusterVersions.None
        );
    }

    /// <summary>Returns a copy of this shard that has only the first entries.</summary>
    public LoggedShard CutAfter(int entries)
    {
        var copy = new LoggedShard(id);
        foreach (byte[] entry in _log.Take(entries))
            copy.Replica.Apply(entry);
        return copy;
    }

    public long Count(string queue, JobState state)
    {
        using var buffer = new PooledBuffer();
        if (!Store.TryWriteQueue(Encoding.UTF8.GetBytes(queue), new MessagePackWriter(buffer)))
            return 0;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        return view.CountOf(state);
    }

    public Limit? LimitNamed(string name)
    {
        using var buffer = new PooledBuffer();
        if (!Store.TryWriteLimit(Encoding.UTF8.GetBytes(name), new MessagePackWriter(buffer)))
            return null;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(LimitView.TryRead(ref reader, out LimitView view));
        return view.Limit;
    }

    public void Dispose() => Replica.Dispose();

    private void Apply(long nowMs, Command[] commands, byte version)
    {
        _log.Add(Support.Entries.Build(Store.AppliedIndex.Next.Value, nowMs, commands, version, id));
        Replica.Apply(_log[^1]);
    }
}
