using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates the named rate and concurrency limits that half of the random test runs use.</summary>
public sealed partial class ModelRun
{
    /// <summary>
    /// The name of the only limit in these tests that restricts the rate. Once it is created, it is never removed and always has
    /// a rate.
    /// </summary>
    private const string RatedLimit = "r";

    private static readonly string[] NamesOfLimits = ["x", RatedLimit, "y:1", "y:2", "unset"];

    private bool _hasLimits;

    /// <summary>
    /// Runs only steps that compete for scarce permits, which general runs do too rarely to cover reservations.
    /// </summary>
    public static ModelCoverage CheckContention(int seed, EntryEncoder encodeEntry)
    {
        using var run = new ModelRun(localPages: 0, followerPages: 0, encodeEntry, checkReads: false) { _hasLimits = true };
        try
        {
            run.Contend(new Choices(seed));
            run.DrainAndCheckForLeaks();
            return run._model.Coverage;
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"Seed {seed}: {failure.Message}\nafter:\n{string.Join("\n", run._timeline)}",
                failure
            );
        }
    }

    private void Contend(Choices choices)
    {
        foreach (string name in new[] { "x", "y:*", RatedLimit })
        {
            var limit = new Limit(1 + choices.Below(2), name == RatedLimit ? Rate(choices) : null);
            Add(CommandType.PutLimit, Bodies.PutLimit(name, limit), () => _model.PutLimit(name, limit));
        }

        if (choices.OneIn(2))
            Put("b", new SettingsPatch { OtherDefaults = [("limits", SomeLimits(choices))] });
        for (int step = 0; step < 120; step++, Flush())
        {
            _now += choices.OneIn(40) ? 6_000 : choices.Below(200);
            string[] limits = choices.Of<string[]>(
                [],
                ["x"],
                ["x"],
                ["y:1"],
                [RatedLimit],
                ["x", "y:1"],
                ["x", "y:2"],
                [RatedLimit, "y:1"]
            );
            int priority = limits.Length > 1 ? choices.Of(0, 1, 1, 1) : choices.Of(0, 0, 0, 0, 2);
            EnqueueBatch(
                choices.Of("a", "b"),
                new PlainJob
                {
                    Limits = limits,
                    Priority = priority,
                    MaxAttempts = 1,
                }
            );
            if (choices.OneIn(30))
                ReserveTurn(choices);
            // Each lease ends by expiring.
            (string[] queues, int max, long leaseMs) = ([choices.Of("a", "b")], choices.Of(1, 10), choices.Of(100, 400, 1_000));
            Add(CommandType.Lease, Bodies.Lease(queues, max, leaseMs, "w"), () =>
                _model.Lease(queues, max, leaseMs, "w", 0, null, 0)
            );
        }
    }

    private static string[] SomeLimits(Choices choices)
    {
        string[] names = [.. NamesOfLimits.Where(_ => choices.OneIn(3))];
        return names.Length > 0 ? names : [choices.Of(NamesOfLimits)];
    }

    private void PutLimit(Choices choices)
    {
        string name = choices.Of("x", RatedLimit, "y:*", "y:2", "*");
        Limit? limit = new(choices.OneIn(4) ? null : choices.Below(3), name == RatedLimit ? Rate(choices) : null);
        if (name != RatedLimit && choices.OneIn(4))
            limit = null;
        (int, int)? key = Key(choices, 41);
        WriteCondition condition = choices.OneIn(4)
            ? choices.Of(
                WriteCondition.Absent,
                WriteCondition.Exists,
                new(WriteCondition.TagOf(new Limit(choices.Below(3), null)))
            )
            : default;
        Add(CommandType.PutLimit, Bodies.PutLimit(name, limit, key, condition), () =>
            _model.PutLimit(name, limit, key, condition: condition)
        );
        if (choices.OneIn(2))
            ReserveTurn(choices);
    }

    private void ReserveTurn(Choices choices)
    {
        var turn = new ReserveTurnCommand(
            Encoding.UTF8.GetBytes(choices.Of(NamesOfLimits)),
            Encoding.UTF8.GetBytes(choices.Of(QueueNames)),
            choices.Of(100, 5_000, 60_000)
        );
        Add(CommandType.ReserveTurn, turn.Encode(), () => ResultText.Head(_model.Limits.ReserveTurn(turn), false, _index));
    }

    /// <summary>
    /// Generates a random rate limit from a narrow range. When a test replaces one rate with another, the real store and the
    /// model may remember earlier job starts for different lengths of time. The rates are so similar that this cannot affect the
    /// result.
    /// </summary>
    private static RateLimit Rate(Choices choices) => new(4 + choices.Below(2), 700, 1 + choices.Below(3));

    private void DeleteLimits()
    {
        foreach (string name in new[] { "x", RatedLimit, "y:*", "y:2", "*" })
            Add(CommandType.PutLimit, Bodies.PutLimit(name, null), () => _model.PutLimit(name, null));
    }

    /// <summary>
    /// Checks that the real store and the reference model agree on when the next timer is due. In runs with rate or concurrency
    /// limits, the store has additional timers, so its time may be earlier.
    /// </summary>
    private void CompareNextDue()
    {
        long expected = _model.NextDue;
        if (!_hasLimits)
        {
            Assert.Equal(expected, _local.Store.NextDueMs);
            Assert.Equal(expected <= _now, _local.Store.HasDueWork);
            return;
        }

        Assert.InRange(_local.Store.NextDueMs, 0, expected);
        Assert.True(_local.Store.HasDueWork || expected > _now);
    }
}
