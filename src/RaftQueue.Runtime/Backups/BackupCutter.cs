using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Selects one checkpoint per shard for a backup, such that the checkpoints agree on the messages between shards. It pauses
/// message delivery in every shard, then requests a checkpoint in every shard, and resumes delivery in a shard as soon as this
/// node has started to write that checkpoint.
/// </summary>
/// <remarks>
/// The checkpoints are accepted only if no shard recorded the receipt of a message or the confirmation of a delivery between its
/// pause and its checkpoint. Every receipt and confirmation that they contain was then committed before any checkpoint was
/// requested, and so was its cause in the other shard: a received message was sent, and a confirmed message was received.
/// Consistency depends on this check alone. The pause only makes the check likely to pass, so it can expire by itself if this
/// node dies.
/// </remarks>
internal sealed class BackupCutter(NodeParts parts)
{
    private const int MaxAttempts = 40;
    private const long PollMs = 20;
    private const long RenewMs = 1_000;

    /// <summary>
    /// How long a backup may pause messages between shards while this node is still writing earlier checkpoints.
    /// </summary>
    private const long MaxPauseMs = 30_000;

    /// <summary>How long a backup waits while this node writes no part of any checkpoint.</summary>
    private const long MaxStallMs = 10 * 60_000;

    private readonly ShardId[] _shards = [.. parts.Applies.Select(apply => apply.Shard)];
    private readonly ulong _holder = SplitMix64.Mix(parts.Shared.Incarnation.Value ^ parts.Shared.NextRequestNumber());
    private readonly List<ShardId> _paused = [];
    private long _startedMs;

    /// <summary>Why <see cref="TakeAsync"/> returned null.</summary>
    public NotAppliedReason Failure { get; private set; }

    private long NowMs => parts.Shared.Clock.MonotonicMicroseconds / 1000;

    private long StalledMs => NowMs - Math.Max(_startedMs, parts.Pages.Checkpoints.ProgressAtMicroseconds / 1000);

    public async Task<BackupCut?> TakeAsync(CancellationToken cancellationToken)
    {
        _startedMs = NowMs;
        for (int attempt = 0; attempt < MaxAttempts && StalledMs < MaxStallMs; attempt++)
        {
            Marks? marks = await TryStartCheckpointsAsync(cancellationToken).ConfigureAwait(false);
            if (marks is not null && await TryOpenAsync(marks, cancellationToken).ConfigureAwait(false) is { } cut)
                return cut;
            if (Failure != NotAppliedReason.None)
                return null;
            // Wait before the next attempt, so that the messages between shards that this attempt paused can be delivered. The
            // jitter keeps concurrent backups from blocking each other again.
            long jitterMs = (long)(SplitMix64.Mix(_holder + (ulong)attempt) % RenewMs);
            await DelayAsync(RenewMs + jitterMs, cancellationToken).ConfigureAwait(false);
        }

        Failure = NotAppliedReason.CannotRespond;
        return null;
    }

    /// <summary>
    /// Pauses messages between shards and requests checkpoints until this node has started one in every shard. Returns null if
    /// the attempt failed, and sets <see cref="Failure"/> if another attempt would not help.
    /// </summary>
    private async Task<Marks?> TryStartCheckpointsAsync(CancellationToken cancellationToken)
    {
        ShardId[] pending = _shards;
        _paused.AddRange(_shards);
        long endMs = NowMs + MaxPauseMs;
        try
        {
            if (await PauseAsync(pending, cancellationToken).ConfigureAwait(false) is not { } pauses)
                return null;
            LogIndex[]? checkpoints = null;
            while (NowMs < endMs)
            {
                LogIndex[]? requested = await SubmitAsync(pending, CommandType.Checkpoint, CommandBodies.Empty, cancellationToken)
                    .ConfigureAwait(false);
                if (requested is null)
                    return null;
                checkpoints ??= requested;
                await DelayAsync(PollMs, cancellationToken).ConfigureAwait(false);
                ShardId[] started = Array.FindAll(pending, shard =>
                    parts.Applies[shard.Value].Link.Applied.StartedCheckpointIndex >= checkpoints[shard.Value]
                );
                Resume(started);
                pending = [.. pending.Except(started)];
                if (pending.Length == 0)
                    return new Marks(pauses, checkpoints);

                // This node skips a checkpoint while it writes the previous one, so wait, renew the pause and request another.
                await DelayAsync(RenewMs, cancellationToken).ConfigureAwait(false);
                if (await PauseAsync(pending, cancellationToken).ConfigureAwait(false) is null)
                    return null;
            }
        }
        finally
        {
            Resume(pending);
        }

        await AwaitEarlierCheckpointsAsync(cancellationToken).ConfigureAwait(false);
        return null;
    }

    /// <summary>
    /// Waits, with delivery resumed, for the checkpoints that are being written. Sets <see cref="Failure"/> if they stall.
    /// </summary>
    private async Task AwaitEarlierCheckpointsAsync(CancellationToken cancellationToken)
    {
        // This includes the checkpoints that the failed attempt started, which would otherwise block the next one.
        ShardId[] shards = _shards;
        while (StalledMs < MaxPauseMs)
        {
            shards = Array.FindAll(shards, parts.Pages.Checkpoints.IsBusy);
            if (shards.Length == 0)
                return;
            await DelayAsync(PollMs, cancellationToken).ConfigureAwait(false);
        }

        Failure = NotAppliedReason.CannotRespond;
    }

    /// <summary>
    /// Opens each shard's checkpoint for the backup as soon as it is written, before a later checkpoint replaces it. Returns null
    /// if any of them cannot be used for the backup.
    /// </summary>
    private async Task<BackupCut?> TryOpenAsync(Marks marks, CancellationToken cancellationToken)
    {
        var cut = new BackupCut(_shards.Length);
        bool isComplete = false;
        try
        {
            while (StalledMs < MaxStallMs)
            {
                foreach (ShardId shard in _shards.Where(shard => cut[shard] is null))
                {
                    bool isWriting = parts.Pages.Checkpoints.IsBusy(shard);
                    cut[shard] = parts.Source.OpenForBackup(shard, marks.Checkpoints[shard.Value]);
                    if (cut[shard] is null && isWriting)
                        continue;
                    if (cut[shard] is null || !(cut.LastExchangeIndex(shard) <= marks.Pauses[shard.Value]))
                        return null;
                }

                isComplete = Array.TrueForAll(_shards, shard => cut[shard] is not null);
                if (isComplete)
                    return cut;
                await DelayAsync(PollMs, cancellationToken).ConfigureAwait(false);
            }

            return null;
        }
        finally
        {
            if (!isComplete)
                cut.Dispose();
        }
    }

    private Task<LogIndex[]?> PauseAsync(ShardId[] shards, CancellationToken cancellationToken) =>
        SubmitAsync(shards, CommandType.PauseDelivery, PauseBody(PauseDeliveryCommand.MaxDurationMs), cancellationToken);

    /// <summary>
    /// Resumes the delivery of messages between shards. The commands are not awaited, because a pause also expires by itself.
    /// </summary>
    private void Resume(ShardId[] shards)
    {
        foreach (ShardId shard in shards)
        {
            _paused.Remove(shard);
            _ = Submit(shard, CommandType.PauseDelivery, PauseBody(durationMs: 0));
        }
    }

    /// <summary>Renews the pauses until the commands complete, because a slow commit can outlast a pause.</summary>
    private async Task<CommandOutcome[]> RenewUntilAsync(Task<CommandOutcome[]> commands, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task first = await Task.WhenAny(commands, DelayAsync(RenewMs, cancellationToken)).ConfigureAwait(false);
            if (first == commands || first.IsCanceled)
                return await commands.WaitAsync(cancellationToken).ConfigureAwait(false);
            foreach (ShardId shard in _paused)
                _ = Submit(shard, CommandType.PauseDelivery, PauseBody(PauseDeliveryCommand.MaxDurationMs));
        }
    }

    /// <summary>
    /// Submits a command to several shards at once. Returns its index in each, or null unless all of them accepted it.
    /// </summary>
    private async Task<LogIndex[]?> SubmitAsync(
        ShardId[] shards,
        CommandType type,
        ReadOnlyMemory<byte> body,
        CancellationToken cancellationToken
    )
    {
        Task<CommandOutcome[]> all = Task.WhenAll(shards.Select(shard => Submit(shard, type, body)));
        CommandOutcome[] outcomes = await RenewUntilAsync(all, cancellationToken).ConfigureAwait(false);
        foreach (CommandOutcome outcome in outcomes)
        {
            if (outcome.Kind == OutcomeKind.NotApplied)
                Failure = outcome.Reason;
        }

        bool areAccepted = Array.TrueForAll(outcomes, outcome => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok });
        return areAccepted ? Array.ConvertAll(outcomes, outcome => outcome.Index) : null;
    }

    private Task<CommandOutcome> Submit(ShardId shard, CommandType type, ReadOnlyMemory<byte> body) =>
        parts.Replica.Shard(shard).Router.Submit(type, body, out _);

    private ReadOnlyMemory<byte> PauseBody(long durationMs) =>
        CommandBodies.Write(writer => new PauseDeliveryCommand(_holder, durationMs).Write(writer));

    private Task DelayAsync(long durationMs, CancellationToken cancellationToken) =>
        parts.Replica.Delays.WaitAsync(durationMs, cancellationToken);

    /// <summary>
    /// Two log indexes per shard: where message delivery was paused, and the first checkpoint requested after all shards had
    /// paused.
    /// </summary>
    private sealed record Marks(LogIndex[] Pauses, LogIndex[] Checkpoints);
}
