using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The results of a <see cref="TokenBatch"/> from all its shards, merged into the order of its tokens.</summary>
public sealed class TokenResults
{
    private readonly TokenResult[] _tokens;

    internal TokenResults(TokenBatch batch, IReadOnlyList<CommandOutcome> outcomes)
    {
        Verb = batch.Verb;
        Decided = [.. outcomes.Where(outcome => outcome.Kind == OutcomeKind.Applied)];
        _tokens = new TokenResult[batch.TokenShards.Count];
        Array.Fill(_tokens, new TokenResult(TokenState.LeaseLost));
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
    public IReadOnlyList<TokenResult> Tokens => _tokens;

    /// <summary>The outcomes of the commands that were applied, at most one per shard.</summary>
    public CommandOutcome[] Decided { get; }

    /// <summary>
    /// The failure of the whole batch if all shards failed in the same way: the command was not applied, its outcome is unknown,
    /// or the idempotency key conflicts. Null if the lease tokens have individual results.
    /// </summary>
    public CommandOutcome? CommonFailure { get; }

    /// <summary>Whether the batch changed nothing, because every shard had already seen its idempotency key.</summary>
    public bool AreReplayed { get; }

    public bool AreOk => Array.TrueForAll(_tokens, static token => token.State == TokenState.Ok);

    private static CommandOutcome? FindCommonFailure(TokenBatch batch, IReadOnlyList<CommandOutcome> outcomes)
    {
        if (outcomes.Count == 0)
            return null;
        if (outcomes.All(static outcome => IsConflict(outcome)))
            return outcomes[0];
        if (batch.TokenShards.Any(static shard => shard is null))
            return null;
        TokenState? state = CommonState(outcomes[0]);
        return state is TokenState.NotApplied or TokenState.Unknown && outcomes.All(outcome => CommonState(outcome) == state)
            ? outcomes[0]
            : null;
    }

    private static bool IsConflict(in CommandOutcome outcome) =>
        outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.IdempotencyConflict };

    /// <summary>
    /// If a shard's command failed as a whole or its outcome is unknown, returns the state to report for all of its lease tokens.
    /// Returns null if the command succeeded, in which case each token has its own result.
    /// </summary>
    private static TokenState? CommonState(in CommandOutcome outcome) =>
        outcome switch
        {
            { Kind: OutcomeKind.NotApplied } => TokenState.NotApplied,
            { Kind: OutcomeKind.Unknown } or { Code: ResultCode.DuplicateRequest } => TokenState.Unknown,
            { Code: ResultCode.Ok } => null,
            { Code: ResultCode.InvalidCommand or ResultCode.IdempotencyConflict } => TokenState.Invalid,
            _ => TokenState.NotApplied,
        };

    private void Read(TokenBatch batch, CommandOutcome outcome)
    {
        TokenState? shared = CommonState(outcome);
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
                ? new TokenResult(state, outcome.Code) { Reason = outcome.Reason }
                : ReadRow(ref result.Body);
        }
    }

    private TokenResult ReadRow(ref MessagePackReader body)
    {
        if (Verb == LeaseVerb.Extend)
        {
            Invariant.That(ExtendRow.TryRead(ref body, out ExtendRow row), "a result row of an extend can be read");
            return new TokenResult(StateOf(row.Status), ResultCode.Ok, row.ExpiresAtMs, row.RemainingMs, row.CancelRequested);
        }

        Invariant.That(TokenRow.TryRead(ref body, out TokenRow finished), "a result row of a token command can be read");
        return finished.Status == TokenStatus.Refused
            ? new TokenResult(TokenState.Invalid, finished.Refusal, Refused: finished.Refused)
            : new TokenResult(StateOf(finished.Status), FollowUps: finished.FollowUps);
    }

    private static TokenState StateOf(TokenStatus status) => status == TokenStatus.Ok ? TokenState.Ok : TokenState.LeaseLost;
}
