using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using static RaftQueue.Jobs.Tests.Model.LongJobModelTests;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Model-based runs that concentrate on versions, derived keys, retention and the order after failures.</summary>
public sealed class DefaultsModelTests
{
    private const int StepsPerRun = 70;

    private static readonly string[] Combinations =
    [
        .. Each("successors of a {0} holder", "leased", "waiting"),
        .. Each("successors that {0}", "were unblocked", "were unblocked in a group", "a retry blocked again"),
        "keys that returned to an earlier version",
        .. Each(
            "retries {0}",
            "without their key",
            "that took the key of an earlier version",
            "after a later version had started"
        ),
        .. Each("reschedules that {0}", "gave way to a successor", "took their key again"),
        "outdated versions that a bulk retry skipped",
        .. Each("messages {0}", "for the predecessor of a holder", "that were awaited"),
        "unread messages that a change deleted",
        "acks that yielded to a cancellation",
        .. Each("jobs kept indefinitely as {0}", "Dead", "Dead of a dependency", "Succeeded"),
        .. Each("kept jobs {0}", "whose dependency changed", "removed for lack of space"),
        .. Each("jobs {0} that stayed out of the dead letter queue", "that held a group", "with a resume state"),
        .. Each("held groups that a {0} released", "cancel", "setting"),
        .. Each("held groups whose retried job {0} its slot", "kept", "gave up"),
        "groups held by the member of an ordered batch",
        "jobs that lost their slot to an earlier job",
        .. Each("changes that {0}", "only reformatted a payload", "would have cleared a resume state"),
        "copies with a schedule",
        "jobs of different types with one key",
        .. Each("repetitions {0}", "in one batch", "of a stored job", "of a removed job", "of a unique key", "of a request"),
        "deduplication keys that expired",
    ];

    /// <summary>The seeds are fixed, so that the test can require that every combination was reached.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TheRulesOfVersion5MatchTheReferenceModelAlsoAfterAnUpgrade()
    {
        var coverage = new ModelCoverage();
        for (int run = 0; run < TestRuns.Times(40) || (run < 200 && Combinations.Any(one => coverage[one] == 0)); run++)
            coverage.Add(Check(run));
        Assert.DoesNotContain(Combinations, combination => coverage[combination] == 0);
    }

    /// <summary>Returns steps of which three in four come from <see cref="ModelRun.FirstDefaultsVerb"/> on.</summary>
    internal static List<RawStep> StepsOf(int run, int count)
    {
        var choices = new Choices(run);
        // The first step's seed selects the features of the run. A multiple of 8 would add a backlog, which is slow to compare.
        List<RawStep> steps =
        [
            new(ModelRun.FirstDefaultsVerb, LaterMs: 0, SameEntry: false, Seed: run % 8 == 0 ? run + 2 : run),
            new(ModelRun.FirstDefaultsVerb + 1, LaterMs: 0, SameEntry: false, Seed: run),
        ];
        while (steps.Count < count)
        {
            int lowest = choices.OneIn(4) ? 0 : ModelRun.FirstDefaultsVerb + 1;
            int verb = lowest + choices.Below(ModelRun.MaxVerb + 1 - lowest);
            steps.Add(new RawStep(verb, choices.Of(0, choices.Below(200)), choices.OneIn(4), choices.Below(int.MaxValue)));
        }

        return steps;
    }

    private static ModelCoverage Check(int run)
    {
        long upgradeIndex = run % 4 == 3 ? StepsPerRun / 2 : 0;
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
