namespace RaftQueue.Checkers;

/// <summary>Runs all checkers on a history, ordered so that the most informative findings come first.</summary>
public static class Verdicts
{
    /// <summary>
    /// All checkers. Each throws <see cref="PropertyViolatedException"/> for the first violation that it finds.
    /// </summary>
    public static IReadOnlyList<(string Property, Action<RunRecord> Check)> All { get; } =
    [
        ("P1", LossChecker.Check),
        ("P2", FenceChecker.Check),
        ("P3", AckFinalChecker.Check),
        ("P4", UniqueChecker.Check),
        ("P5", static record => EarlyChecker.Check(record)),
        ("P6", ReadChecker.Check),
        ("P6", ListingChecker.Check),
        ("P7", GroupChecker.Check),
        ("P7", DeadHeadChecker.Check),
        ("P8", MonotoneChecker.Check),
        ("P9", IdempotencyChecker.Check),
        ("P10", static record => record.Truth?.RequireSame("P10")),
        ("P11", LivenessChecker.Check),
        ("P11", FinishingChecker.Check),
        ("P12", static record => ScheduleChecker.Check(record)),
        ("P13", static record => DeadLetterChecker.Check(record)),
        ("P13", static record => FollowUpChecker.Check(record)),
        ("P14", static record => RateChecker.Check(record)),
        ("P14", LimitChecker.Check),
        ("P15", DependencyChecker.Check),
        ("P16", BulkChecker.Check),
        ("P20", ResumeChecker.Check),
        ("P21", ExternalChecker.Check),
        ("P22", WaitChecker.Check),
        ("P25", VersionChecker.Check),
        ("P26", static record => record.Truth?.RequireSame("P26")),
    ];

    public static void Require(RunRecord record)
    {
        foreach ((_, Action<RunRecord> check) in All)
            check(record);
    }

    /// <summary>Returns each checker's finding, which is null if its property holds.</summary>
    public static IEnumerable<(string Property, string? Finding)> Of(RunRecord record)
    {
        foreach ((string property, Action<RunRecord> check) in All)
        {
            string? finding = null;
            try
            {
                check(record);
            }
            catch (PropertyViolatedException violated)
            {
                finding = violated.Message;
            }

            yield return (property, finding);
        }
    }
}
