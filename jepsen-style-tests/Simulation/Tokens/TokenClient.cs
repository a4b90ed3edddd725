using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Creates and revokes access tokens through random nodes while the faults run, and lends them to the other clients. Checks that
/// a call that began after its token's revocation was confirmed has no effect and no successful response (property P19).
/// </summary>
internal sealed class TokenClient(SimulatedCluster cluster, SplitMix64 random, RunTally tally)
{
    private const long MaxGapMs = 1_000;
    private const long TimeoutMs = 5_000;

    private static readonly string[] Names = ["t0", "t1"];
    private static readonly string[] Patterns = ["*", "*", "q*,limited*,passing*", "q0,q2,passing*"];

    private readonly List<AccessToken> _unrevoked = [];
    private readonly List<ulong> _revoked = [];
    private readonly HashSet<Operation> _lateCalls = [];
    private Request? _request;
    private long _dueMs;

    private long NowMs => cluster.Clock.MonotonicMicroseconds / 1000;

    /// <summary>Continues the current request or starts the next one. Called after every step of the faults.</summary>
    public void Act()
    {
        if (_request is { } request)
            Poll(request);
        if (_request is not null || NowMs < _dueMs)
            return;
        _dueMs = NowMs + random.NextBelow(MaxGapMs);
        SimulatedNode node = Any(cluster.Nodes);
        if (node is { Node: not null, IsRunning: true, IsPaused: false })
            Start(node, Any(Names));
    }

    /// <summary>
    /// Picks the caller of a call that begins now, or null for none. A call with an idempotency key gets none, because the
    /// checkers expect its repetitions to succeed.
    /// </summary>
    public PlainCaller? PickCaller(Operation call)
    {
        bool isRevoked = _revoked.Count > 0 && random.NextBelow(10) == 0;
        if (call.IdempotencyKey is not null || (!isRevoked && (_unrevoked.Count == 0 || random.NextBelow(3) == 0)))
            return null;
        if (isRevoked)
            _lateCalls.Add(call);
        // The latest revocation is the most likely one to be missing from a shard.
        ulong id =
            !isRevoked ? Any(_unrevoked).Id
            : random.NextBelow(2) == 0 ? _revoked[^1]
            : Any(_revoked);
        return new PlainCaller(id, Any(Patterns), Owner: (ulong)random.NextBelow(3), KeepsHeaders: id % 2 == 0);
    }

    /// <summary>Checks P19, after the replay of the logs has resolved the calls whose outcome was unknown.</summary>
    public void Check(GroundTruth truth)
    {
        foreach (Operation call in _lateCalls.Where(call => call.End == OperationEnd.Applied || call.FoundInLog))
        {
            Require.That(call.Code == ResultCode.Unauthorized, $"P19: a call with a revoked token was not rejected: {call}");
            RunTally.Count(tally.Healed, "calls rejected after a confirmed revocation");
        }

        foreach (LogGrant grant in truth.Shards.SelectMany(shard => shard.Grants))
        {
            if (grant.Call is { } call)
                Require.That(!_lateCalls.Contains(call), $"P19: a call with a revoked token leased job {grant.Job}: {call}");
        }
    }

    private void Start(SimulatedNode node, string name)
    {
        switch (random.NextBelow(8))
        {
            case 0 or 1:
                Delete(node, name, random.NextBelow(3) == 0 ? Any([SecretChoice.Older, SecretChoice.Newer]) : SecretChoice.All);
                break;
            case 2 when _unrevoked.Count > 0:
                Submit(node, [default], CommandType.TokenUsed, TokenCommands.Used(Any(_unrevoked).Id));
                break;
            case 3:
                Submit(node, [default], CommandType.Audit, TokenCommands.Audit(name));
                break;
            default:
                long? expiresAtMs = random.NextBelow(4) == 0 ? cluster.Clock.WallUnixMs + random.NextBelow(MaxGapMs) : null;
                Submit(node, [default], CommandType.CreateToken, TokenCommands.Create(name, expiresAtMs), outcomes =>
                    Learn(outcomes[0])
                );
                break;
        }
    }

    private void Learn(CommandOutcome created)
    {
        Require.Readable(CommandResultReader.TryRead(created.Result.Span, out CommandResultReader result));
        if (result.Code == ResultCode.Ok)
            _unrevoked.Add(AccessToken.Read(ref result.Body)!);
    }

    /// <summary>Deletes secrets and then informs the other shards, whose responses confirm the revocation.</summary>
    private void Delete(SimulatedNode node, string name, SecretChoice choice)
    {
        void Confirm(CommandOutcome[] outcomes)
        {
            // Which secret is the older one is unknown if the response to a creation was lost.
            if (choice != SecretChoice.All || !Array.TrueForAll(outcomes, outcome => outcome.Code == ResultCode.Ok))
                return;
            _revoked.AddRange(_unrevoked.Where(token => token.Name == name).Select(token => token.Id));
            _unrevoked.RemoveAll(token => token.Name == name);
            cluster.AddToTimeline($"the revocation of token {name} is confirmed");
        }

        Submit(node, [default], CommandType.DeleteToken, TokenCommands.Delete(name, choice), _ =>
            Submit(node, [.. node.Node!.Shards.Skip(1)], CommandType.ValidTokens, TokenCommands.ValidOn(node.Node), Confirm)
        );
    }

    private void Submit(
        SimulatedNode node,
        ShardId[] shards,
        CommandType type,
        byte[] body,
        Action<CommandOutcome[]>? applied = null
    )
    {
        Node process = node.Node!;
        Task<CommandOutcome>[] responses = [.. shards.Select(shard => process.SubmitAsync(shard, type, body).AsTask())];
        _request = new Request(node, process, responses, applied, NowMs + TimeoutMs);
    }

    private void Poll(Request request)
    {
        bool isAbandoned = request.Node.Node != request.Process || NowMs >= request.GivesUpAtMs;
        if (!isAbandoned && (request.Node.IsPaused || !Array.TrueForAll(request.Responses, response => response.IsCompleted)))
            return;
        _request = null;
        if (isAbandoned)
            return;
        CommandOutcome[] outcomes = Array.ConvertAll(request.Responses, response => response.GetAwaiter().GetResult());
        if (Array.TrueForAll(outcomes, outcome => outcome.Kind == OutcomeKind.Applied))
            request.Applied?.Invoke(outcomes);
    }

    private T Any<T>(IReadOnlyList<T> items) => items[(int)random.NextBelow(items.Count)];

    /// <param name="Applied">Called if every shard has applied the command.</param>
    private sealed record Request(
        SimulatedNode Node,
        Node Process,
        Task<CommandOutcome>[] Responses,
        Action<CommandOutcome[]>? Applied,
        long GivesUpAtMs
    );
}
