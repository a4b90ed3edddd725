using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>A batch of lease tokens for one operation, encoded as one command per shard.</summary>
/// <param name="verb">The operation: an ack, nack, extend, release or reschedule.</param>
/// <param name="shards">The number of shards in the cluster.</param>
/// <param name="key">The request's idempotency key.</param>
/// <param name="expectedBytes">The estimated total size of the commands.</param>
public sealed class LeaseVerbBatch(LeaseVerb verb, int shards, IdempotencyKey? key, int expectedBytes = 0) : IDisposable
{
    private readonly List<ShardId?> _tokenShards = [];
    private readonly SortedDictionary<ushort, ShardTokens> _byShard = [];

    public LeaseVerb Verb => verb;

    /// <summary>For an extend, the tokens that are sent to a shard, with their positions in the batch. Otherwise null.</summary>
    internal List<(int Index, LeaseToken Lease)>? Extended { get; } = verb == LeaseVerb.Extend ? [] : null;

    /// <summary>
    /// The shard of each lease token, in the order in which the tokens were added. Null for a token that is not sent to any shard
    /// because it is malformed or was already rejected.
    /// </summary>
    public IReadOnlyList<ShardId?> TokenShards => _tokenShards;

    /// <summary>What the batch's follow-up jobs and waits refer to, or null if it has none.</summary>
    internal FollowUpTargets? FollowUps { get; private set; }

    /// <summary>Whether a follow-up job is enqueued as dead, which requires the <c>admin</c> role.</summary>
    public bool HasDeadJobs => FollowUps is { HasDeadJobs: true };

    /// <summary>Whether an item needs <see cref="VersionGates.MessagesVersion"/>.</summary>
    public bool UsesMessages { get; private set; }

    /// <summary>The field that needs the highest cluster version, and that version.</summary>
    public (string Name, byte Version)? GatedField { get; private set; }

    /// <summary>Adds a token. A malformed token was never issued, so it is reported as a lost lease.</summary>
    public void Add(ReadOnlySpan<byte> token, scoped in LeaseUpdate update)
    {
        ShardId? shard = null;
        UsesMessages |= update.AwaitMessage is not null || update.FirstUnread is not null;
        if (update.ProgressSequence is not null)
            Require("progressSequence", VersionGates.ProgressSequenceVersion);
        if (!update.Patch.IsEmpty)
            Require("resumePatch", VersionGates.ResumePatchVersion);
        if (!update.Patch.IsEmpty && (verb != LeaseVerb.Extend || update.Patch.BaseSequence is null))
            Require("resumePatch in a nack, in a release or without resumeBase", VersionGates.SafeDefaultsVersion);
        if (update.UnlessCancelled)
            Require("unlessCancelled", VersionGates.SafeDefaultsVersion);
        int firstDependency = FollowUps?.Dependencies.Count ?? 0;
        if (!update.FollowUps.IsEmpty || !update.DependsOn.IsEmpty)
            (FollowUps ??= new FollowUpTargets()).Add(update.FollowUps, update.DependsOn);

        if (LeaseToken.TryParse(token, out LeaseToken lease) && lease.Job.Shard.Value < shards)
        {
            shard = lease.Job.Shard;
            if (!update.DependsOn.IsEmpty)
                FollowUps!.Waits.Add((_tokenShards.Count, lease.Job.Shard, FollowUps.Dependencies[firstDependency..]));
            Extended?.Add((_tokenShards.Count, lease));
            TokensOf(lease.Job.Shard).Add(verb, LeaseReference.Of(lease), update);
        }

        _tokenShards.Add(shard);
    }

    /// <summary>
    /// Adds a placeholder for a token that the caller has already rejected, so that the results stay aligned with the request's
    /// items.
    /// </summary>
    public void Skip() => _tokenShards.Add(null);

    public void Dispose()
    {
        foreach (ShardTokens shard in _byShard.Values)
            shard.Dispose();
    }

    /// <summary>
    /// Takes the command body for each shard that has tokens in this batch out of the batch's buffers.
    /// </summary>
    internal List<(ShardId Shard, ReadOnlyMemory<byte> Body)> TakeCommands(Caller caller)
    {
        var commands = new List<(ShardId, ReadOnlyMemory<byte>)>(_byShard.Count);
        foreach ((ushort shard, ShardTokens tokens) in _byShard)
            commands.Add((new ShardId(shard), caller.TakeFrom(tokens.Finish())));
        return commands;
    }

    private void Require(string field, byte version)
    {
        if (version > (GatedField?.Version ?? 0))
            GatedField = (field, version);
    }

    private ShardTokens TokensOf(ShardId shard)
    {
        if (_byShard.TryGetValue(shard.Value, out ShardTokens? tokens))
            return tokens;
        // Usually all tokens belong to one shard, so only the first shard's buffer is preallocated.
        tokens = new ShardTokens(key, _byShard.Count == 0 ? expectedBytes : 0);
        _byShard.Add(shard.Value, tokens);
        return tokens;
    }

    private sealed class ShardTokens : IDisposable
    {
        private readonly PooledBuffer _body = new(1024);
        private readonly int _header;
        private int _count;

        public ShardTokens(IdempotencyKey? key, int expectedBytes)
        {
            var writer = new MessagePackWriter(_body);
            LeaseVerbCommand.WriteStart(writer, IdempotencyKey.EnvelopeOf(key), ushort.MaxValue);
            _header = _body.Length - MessagePackPatching.HeaderBytes;
            _body.Reserve(expectedBytes);
        }

        public void Add(LeaseVerb verb, LeaseReference lease, scoped in LeaseUpdate update)
        {
            update.Write(verb, lease, new MessagePackWriter(_body));
            _count++;
        }

        public PooledBuffer Finish()
        {
            MessagePackPatching.SetCount(_body, _header, _count);
            return _body;
        }

        public void Dispose() => _body.Dispose();
    }
}
