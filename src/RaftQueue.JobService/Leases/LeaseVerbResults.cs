using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The results of a <see cref="LeaseVerbBatch"/> from all its shards, merged into the order of its tokens.</summary>
public sealed class LeaseVerbResults
{
    private readonly LeaseVerbResult[] _tokens;

    internal LeaseVerbResults(LeaseVerbBatch batch, IReadOnlyList<CommandOutcome> outcomes)
    {
        Verb = batch.Verb;
        Decided = [.. outcomes.Where(outcome => outcome.Kind == OutcomeKind.Applied)];
        _tokens = new LeaseVerbResult[batch.TokenShards.Count];
        Array.Fill(_tokens, new LeaseVerbResult(LeaseVerbState.LeaseLost));
        foreach (CommandOutcome outcome in outcomes)
            Read(batch, outcome);
        CommonFailure = FindCommonFailure(batch, outcomes);
        AreReplayed = outcomes.All(static outcome =>
            IsConflict(outcome)
            || (CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result) && result.Replayed)
        );
    }

    public LeaseVerb Verb { get; }

    /// <summary>The result for each token, in the order in which they were added.</summary>
    public IReadOnlyList<LeaseVerbResult> Tokens => _tokens;

    /// <summary>The outcomes of the commands that were applied, at most one per shard.</summary>
    public CommandOutcome[] Decided { get; }

    /// <summary>
    /// The failure of the whole batch if all shards failed in the same way: the command was not applied, its outcome is unknown,
    /// the idempotency key conflicts, or access was denied. Null if the lease tokens have individual results.
    /// </summary>
    public CommandOutcome? CommonFailure { get; private set; }

    /// <summary>Whether the batch changed nothing, because every shard had already seen its idempotency key.</summary>
    public bool AreReplayed { get; }

    public bool AreOk => Array.TrueForAll(_tokens, static token => token.State == LeaseVerbState.Ok);

    /// <summary>Whether a shard rejected its tokens because a job is outside the caller's queues.</summary>
    public bool HasForbidden => Array.Exists(Decided, static outcome => outcome.Code == ResultCode.Forbidden);

    internal void Replace(int index, LeaseVerbResult result) => _tokens[index] = result;

    /// <summary>
    /// On a stray node, a lease that seems lost may be the real cluster's. The command has not changed that job, so the worker
    /// can repeat it on another node.
    /// </summary>
    internal void RejectLostLeasesAsStray()
    {
        if (_tokens.Length > 0 && Array.TrueForAll(_tokens, static token => token.State == LeaseVerbState.LeaseLost))
            CommonFailure = CommandOutcome.NotApplied(default, NotAppliedReason.Stray);
        foreach (ref LeaseVerbResult token in _tokens.AsSpan())
        {
            if (token.State == LeaseVerbState.LeaseLost)
                token = new LeaseVerbResult(LeaseVerbState.NotApplied) { Reason = NotAppliedReason.Stray };
        }
    }

    private static CommandOutcome? FindCommonFailure(LeaseVerbBatch batch, IReadOnlyList<CommandOutcome> outcomes)
    {
        if (outcomes.Count == 0)
            return null;
        if (outcomes.All(static outcome => IsConflict(outcome)) || outcomes.All(static outcome => outcome.IsDenial()))
            return outcomes[0];
        if (batch.TokenShards.Any(static shard => shard is null))
            return null;
        LeaseVerbState? state = CommonState(outcomes[0]);
        return
            state is LeaseVerbState.NotApplied or LeaseVerbState.Unknown && outcomes.All(outcome => CommonState(outcome) == state)
            ? outcomes[0]
            : null;
    }

    private static bool IsConflict(in CommandOutcome outcome) =>
        outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.IdempotencyConflict };

    /// <summary>
    /// If a shard's command failed as a whole or its outcome is unknown, returns the state to report for all of its lease tokens.
    /// Returns null if the command succeeded, in which case each token has its own result.
    /// </summary>
    private static LeaseVerbState? CommonState(in CommandOutcome outcome) =>
        outcome switch
        {
            { Kind: OutcomeKind.NotApplied } => LeaseVerbState.NotApplied,
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } => LeaseVerbState.Unknown,
            { Code: ResultCode.Ok } => null,
            { Code: ResultCode.Unauthorized } => LeaseVerbState.NotApplied, // a repeat is rejected as a whole
            { Code: ResultCode.InvalidCommand or ResultCode.IdempotencyConflict or ResultCode.Forbidden } =>
                LeaseVerbState.Invalid,
            _ => LeaseVerbState.NotApplied,
        };

    private void Read(LeaseVerbBatch batch, CommandOutcome outcome)
    {
        LeaseVerbState? shared = CommonState(outcome);
        CommandResultReader result = default;
        if (shared is null)
        {
            bool isRead = CommandResultReader.TryRead(outcome.Result.Span, out result) && result.Body.TryOpenRows(out _);
            Invariant.That(isRead, "the result of a token command can be read");
        }

        for (int i = 0; i < _tokens.Length; i++)
        {
            if (batch.TokenShards[i] != outcome.Shard)
                continue;
            _tokens[i] = shared is { } state
                ? new LeaseVerbResult(state, outcome.Code) { Reason = outcome.Reason }
                : ReadRow(ref result.Body);
        }
    }

    private LeaseVerbResult ReadRow(ref MessagePackReader body)
    {
        if (Verb == LeaseVerb.Extend)
        {
            Invariant.That(ExtendRow.TryRead(ref body, out ExtendRow row), "a result row of an extend can be read");
            return new LeaseVerbResult(StateOf(row.Status), ResultCode.Ok, row.ExpiresAtMs, row.RemainingMs, row.CancelRequested)
            {
                ResumeSequence = row.ResumeSequence,
            };
        }

        Invariant.That(LeaseVerbRow.TryRead(ref body, out LeaseVerbRow finished), "a result row of a token command can be read");
        return finished.Status is LeaseVerbStatus.Rejected or LeaseVerbStatus.Deferred
            ? new LeaseVerbResult(StateOf(finished.Status), finished.Rejection, Rejected: finished.Rejected)
            : new LeaseVerbResult(StateOf(finished.Status), FollowUps: finished.FollowUps);
    }

    private static LeaseVerbState StateOf(LeaseVerbStatus status) =>
        status switch
        {
            LeaseVerbStatus.Ok => LeaseVerbState.Ok,
            LeaseVerbStatus.Rejected => LeaseVerbState.Invalid,
            LeaseVerbStatus.Deferred => LeaseVerbState.NotApplied,
            _ => LeaseVerbState.LeaseLost,
        };
}
