using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using static RaftQueue.Jobs.Tests.Model.LongJobModelTests;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Model-based runs that concentrate on the bounds, zones, conditions and backfills of schedules.</summary>
public sealed class ScheduleModelTests
{
    private const int StepsPerRun = 120;
    private const int PutQueueVerb = 12;

    private static readonly string[] Combinations =
    [
        "schedules created just after their start",
        "last occurrences before an end",
        "monthly occurrences",
        .. Each("ends extended {0} they had passed", "before", "after"),
        "backlogs that reached the gap after an end",
        .. Each("new zones of an anchor that {0} the next occurrence", "kept", "moved"),
        .. Each("new zones of an expression that {0} the next occurrence", "kept", "moved"),
        .. Each("conditions on {0} that held", "absence", "existence", "a tag"),
        .. Each("conditions on {0} that failed", "absence", "existence", "a tag"),
        .. Each("schedules that {0}", "arrived with a tag", "left for another shard"),
        .. Each("backfills {0}", "Ok", "VersionMismatch", "UniqueConflict", "BackfillTooLarge", "BatchTooLarge", "QueueFull"),
        .. Each("backfills {0}", "ByteQuotaExceeded", "whose unique windows had ended"),
    ];

    /// <summary>The seeds are fixed, so that the test can require that every combination was reached.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void SchedulesMatchTheReferenceModelAlsoAfterAnUpgrade()
    {
        var coverage = new ModelCoverage();
        for (int run = 0; run < TestRuns.Times(100) || (run < 400 && Combinations.Any(one => coverage[one] == 0)); run++)
            coverage.Add(Check(run));
        Assert.DoesNotContain(Combinations, combination => coverage[combination] == 0);
    }

    /// <summary>Returns steps of which three in four concern schedules.</summary>
    internal static List<RawStep> StepsOf(int run, int count)
    {
        var choices = new Choices(run);
        // The first step's seed selects the features of the run. A multiple of 8 would add a backlog, which is slow to compare.
        List<RawStep> steps = [new(ModelRun.ScheduleVerb, LaterMs: 0, SameEntry: false, Seed: run % 8 == 0 ? run + 2 : run)];
        while (steps.Count < count)
        {
            int verb = choices.OneIn(4) ? choices.Of(PutQueueVerb, choices.Below(ModelRun.MaxVerb + 1)) : ModelRun.ScheduleVerb;
            steps.Add(new RawStep(verb, choices.Of(0, choices.Below(1_000)), choices.OneIn(4), choices.Below(int.MaxValue)));
        }

        return steps;
    }

    private static ModelCoverage Check(int run)
    {
        long upgradeIndex = run % 4 == 3 ? StepsPerRun / 4 : 0;
        return ModelRun.Check(
            StepsOf(run, StepsPerRun),
            localPages: 0,
            followerPages: 0,
            (index, atMs, commands) =>
                Entries.Build(index, atMs, commands, index < upgradeIndex ? (byte)4 : ClusterVersions.Newest),
            checkReads: false
        );
    }
}
