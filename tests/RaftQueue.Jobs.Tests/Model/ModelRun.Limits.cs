using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates named limits, which every second run uses.</summary>
public sealed partial class ModelRun
{
    /// <summary>The name of the only limit that has a rate, which it always has once it is set.</summary>
    private const string RatedLimit = "r";

    private static readonly string[] NamesOfLimits = ["x", RatedLimit, "y:1", "y:2", "unset"];

    private bool _hasLimits;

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
        Add(CommandType.PutLimit, Bodies.PutLimit(name, limit, key), () => _model.PutLimit(name, limit, key));
    }

    /// <summary>
    /// Generates a random rate limit. All generated rates are so similar that capacity used under one is replenished within the
    /// window of any other, so the result does not depend on how long the store remembers an earlier rate.
    /// </summary>
    private static RateLimit Rate(Choices choices) => new(4 + choices.Below(2), 700, 1 + choices.Below(3));

    private void DeleteLimits()
    {
        foreach (string name in new[] { "x", RatedLimit, "y:*", "y:2", "*" })
            Add(CommandType.PutLimit, Bodies.PutLimit(name, null), () => _model.PutLimit(name, null));
    }

    /// <summary>
    /// In runs with limits, the store has additional timers, so its next due time may be earlier than the model's.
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
