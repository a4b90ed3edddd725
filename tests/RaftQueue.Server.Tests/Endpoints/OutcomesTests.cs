using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Endpoints;

/// <summary>Checks that responses never claim more about a command's outcome than is known.</summary>
public sealed class OutcomesTests
{
    private static readonly ShardId First = new(0);
    private static readonly ShardId Second = new(1);

    [Theory]
    [InlineData(NotAppliedReason.NoLeader, "no_leader", 503)]
    [InlineData(NotAppliedReason.Stalled, "no_leader", 503)]
    [InlineData(NotAppliedReason.Overloaded, "overloaded", 503)]
    [InlineData(NotAppliedReason.DiskFull, "overloaded", 503)]
    [InlineData(NotAppliedReason.Stopping, "overloaded", 503)]
    [InlineData(NotAppliedReason.Removed, "removed", 503)]
    [InlineData(NotAppliedReason.TooLarge, "payload_too_large", 413)]
    public void ACommandThatWasNotAppliedGetsADefiniteError(NotAppliedReason reason, string code, int status)
    {
        Problem problem = Outcomes.Undecided(CommandOutcome.NotApplied(First, reason))!;
        Assert.Equal((code, status), (problem.Code.Text, problem.Code.Status));
        Assert.Equal(status == 503, problem.RetryAfterMs is > 0);
    }

    [Fact]
    public void AnUnknownOutcomeIsReportedAsUnknown()
    {
        Assert.Equal(ProblemCode.OutcomeUnknown, Outcomes.Undecided(CommandOutcome.Unknown(First))!.Code);
        Assert.Equal(ProblemCode.OutcomeUnknown, Outcomes.Rejected(ResultCode.DuplicateRequest)!.Code);
        Assert.Null(Outcomes.Undecided(CommandOutcome.Applied(First, new LogIndex(1), ResultCode.Ok, default)));
    }

    [Fact]
    public void AnUndecidedReadSuggestsAnAlternative()
    {
        Assert.Equal(ProblemCode.NoLeader, Outcomes.Undecided(ReadOutcome.Undecided(First)).Code);
        Problem behind = Outcomes.Undecided(ReadOutcome.Behind(First));
        Problem without = Outcomes.Undecided(ReadOutcome.WithoutState(First));
        Assert.Equal((ProblemCode.Overloaded, ProblemCode.Overloaded), (behind.Code, without.Code));
        Assert.Contains("consistency=stale", behind.Detail, StringComparison.Ordinal);
        Assert.DoesNotContain("consistency=stale", without.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void EveryRejectionHasACode()
    {
        foreach (ResultCode code in Enum.GetValues<ResultCode>())
        {
            Problem? problem = Outcomes.Rejected(code);
            Assert.Equal(code is ResultCode.Ok or ResultCode.Empty, problem is null);
        }
    }

    [Fact]
    public void TokensOfShardsWithDifferentOutcomesHaveTheirOwnStatus()
    {
        byte[] rows = Pack.Array(Pack.Array(Pack.Integer(0)), Pack.Array(Pack.Integer(1)));
        CommandOutcome ok = Decided(First, ResultCode.Ok, Pack.Array(rows));
        Assert.Equal("ok,not_applied,lease_lost", Statuses(ok, CommandOutcome.NotApplied(Second, NotAppliedReason.NoLeader)));
        Assert.Equal("ok,unknown,lease_lost", Statuses(ok, CommandOutcome.Unknown(Second)));
        Assert.Equal("ok,invalid,lease_lost", Statuses(ok, Decided(Second, ResultCode.IdempotencyConflict, Pack.Nil)));
        Assert.Equal("ok,not_applied,lease_lost", Statuses(ok, Decided(Second, ResultCode.IdempotencyFull, Pack.Nil)));
        Assert.Equal(
            "unknown,not_applied,unknown",
            Statuses(CommandOutcome.Unknown(First), CommandOutcome.NotApplied(Second, NotAppliedReason.NoLeader))
        );
    }

    [Fact]
    public void AnErrorSharedByAllTokensFailsTheRequest()
    {
        Assert.Equal(
            "503 no_leader",
            Statuses(
                CommandOutcome.NotApplied(First, NotAppliedReason.NoLeader),
                CommandOutcome.NotApplied(Second, NotAppliedReason.NoLeader)
            )
        );
        Assert.Equal("504 outcome_unknown", Statuses(CommandOutcome.Unknown(First), CommandOutcome.Unknown(Second)));
        Assert.Equal(
            "409 idempotency_conflict",
            Statuses(
                Decided(First, ResultCode.IdempotencyConflict, Pack.Nil),
                Decided(Second, ResultCode.IdempotencyConflict, Pack.Nil)
            )
        );
    }

    [Fact]
    public void AnOperationRejectedBySomeShardsHasAnUnknownOutcome()
    {
        CommandOutcome accepted = Decided(First, ResultCode.Ok, Pack.Nil);
        CommandOutcome full = Decided(Second, ResultCode.OperationsFull, Pack.Nil);
        CommandOutcome leaderless = CommandOutcome.NotApplied(First, NotAppliedReason.NoLeader);
        Assert.Null(Rejected([accepted, accepted]));
        Assert.Equal(ProblemCode.TooManyOperations, Rejected([full, full])!.Code);
        Assert.Equal(ProblemCode.OutcomeUnknown, Rejected([accepted, full])!.Code);
        Assert.Equal(ProblemCode.OutcomeUnknown, Rejected([leaderless, CommandOutcome.Unknown(Second)])!.Code);
        Assert.Equal(ProblemCode.NoLeader, Rejected([leaderless, full])!.Code);
    }

    [Fact]
    public void AnOperationIsDoneWhenAllItsPartsAre()
    {
        var done = new OperationView(Done: true, 5, 4, 1);
        var running = new OperationView(Done: false, 10, 9, 1);
        Assert.Equal(new OperationView(Done: true, 10, 8, 2), OperationService.Sum([done, done]));
        Assert.Equal(new OperationView(Done: false, 15, 13, 2), OperationService.Sum([done, running]));
        Assert.Equal(running, OperationService.Sum([null, running]));
        Assert.Null(OperationService.Sum([null, done]));
        Assert.Null(OperationService.Sum([null, null]));
    }

    private static Problem? Rejected(CommandOutcome[] outcomes) => Outcomes.Rejected(new ShardOutcomes(outcomes));

    /// <summary>
    /// Acks three tokens, of which the first and third belong to shard 0 and the second to shard 1. Returns their statuses given
    /// each shard's outcome, or the error if the whole request fails.
    /// </summary>
    private static string Statuses(params CommandOutcome[] outcomes)
    {
        using var scratch = new RequestScratch();
        string acks = string.Join(
            ',',
            new[] { First, Second, First }.Select(
                (shard, i) => $"{{\"token\":\"{new LeaseToken(new JobId((ulong)i, shard, 1), 1)}\"}}"
            )
        );
        scratch.Body.Write(Encoding.UTF8.GetBytes($"{{\"acks\":[{acks}]}}"));
        using var request = new LeaseVerbRequest(new RequestLimits(), scratch, LeaseVerb.Ack, 2, null);
        Assert.Null(BodyParsing.Run(request, scratch, BodyFormat.Json));
        Assert.Equal([First, Second], request.Batch.TakeCommands(Caller.Anonymous).Select(command => command.Shard));
        var results = new LeaseVerbResults(request.Batch, outcomes);
        if (Outcomes.Rejected(results) is { } whole)
            return $"{whole.Code.Status} {whole.Code.Text}";
        using var reply = new ReplyWriter();
        reply.Start(BodyFormat.Json);
        reply.BeginObject();
        LeaseVerbReplies.Write(reply, [(request, results)]);
        reply.EndObject();
        reply.Finish();
        JsonArray rows = JsonNode.Parse(reply.Written.Span)!["results"]!.AsArray();
        return string.Join(',', rows.Select(row => row!["status"]!.GetValue<string>()));
    }

    private static CommandOutcome Decided(ShardId shard, ResultCode code, byte[] body) =>
        CommandOutcome.Applied(
            shard,
            new LogIndex(7),
            code,
            Pack.Array(Pack.Integer((int)code), Pack.Bool(false), Pack.Integer(7), body)
        );
}
