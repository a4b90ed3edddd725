using RaftQueue.Checkers.Model;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Model-based runs that concentrate on resume states, external jobs and waiting releases.</summary>
public sealed class LongJobModelTests
{
    private const int StepsPerRun = 50;

    private static readonly string[] Combinations =
    [
        .. Each("{0} with a resume state", "lease", "prefetch", "retry", "move", "replacement", "revival"),
        "jobs with a resume state that stayed out of the dead letter queue",
        .. Each("resume states cleared by {0}", "an ack", "a reschedule", "a replacement", "a new payload", "a change"),
        .. Each("resume states {0}", "of a late call", "that a later one had overtaken", "that ended an expiry"),
        .. Each("{0} of an external job", "expiry", "retry", "replacement", "change"),
        .. Each(
            "{0} after a waiting release",
            "lease",
            "prefetch",
            "retry",
            "replacement",
            "change",
            "failed dependency",
            "revival"
        ),
        .. Each("waits {0}", "that gave up a group slot", "for the group of an ancestor"),
        "resume states that reset failures",
        "resume states of a retry",
        .. Each("resume patches {0}", "that applied", "without a target", "of another base"),
        .. Each("first patches {0}", "that applied", "of another base"),
        .. Each("patches of a {0}", "nack", "release"),
        .. Each("{0} rejected with WrongState", "waits", "follow-up jobs"),
        "progress reports that a later one had overtaken",
        .. Each("waits {0}", "in a group", "that freed permits", "of a late release", "after an earlier wait"),
        .. Each("waits {0}", "dropped by a reschedule", "of jobs whose cancellation was requested"),
        .. Each("waits for {0}", "an external job", "another shard", "a job that had failed", "jobs that had finished"),
        .. Each("waits rejected with {0}", "ByteQuotaExceeded", "JobNotFound", "ReferencesOtherShard"),
        .. Each("waits rejected with WaitsFor{0}", "Duplicate", "OrdinaryJob", "OtherShard", "OwnGroup"),
        .. Each(
            "references {0}",
            "between follow-ups",
            "between follow-ups from another shard",
            "from a follow-up for another shard"
        ),
        .. Each("events with {0}", "a success", "an error"),
        .. Each("waits dropped by {0}", "a replacement", "a new payload"),
        "retries that wait for a cancelled dependency",
        "superseded events",
        "dependents of rejections that a bulk retry skipped",
        .. Each("jobs stored as {0} without their key", "Cancelled", "Dead"),
        "repeated events",
        "external jobs that stayed out of the dead letter queue",
        "rejections that a bulk operation skipped",
        "succeeded jobs removed early",
        "changes of a settled dependency",
    ];

    /// <summary>The seeds are fixed, so that the test can require that every combination was reached.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void LongJobsMatchTheReferenceModelInCombinationWithTheOtherFeatures()
    {
        var coverage = new ModelCoverage();
        // Any change to the generator reshuffles the runs, so a rare combination may need a few more.
        for (int run = 0; run < TestRuns.Times(40) || (run < 200 && Combinations.Any(one => coverage[one] == 0)); run++)
            coverage.Add(ModelRun.Check(StepsOf(run), localPages: 0, followerPages: 0, checkReads: false));
        Assert.DoesNotContain(Combinations, combination => coverage[combination] == 0);
    }

    internal static IEnumerable<string> Each(string pattern, params string[] values) =>
        values.Select(value => pattern.Replace("{0}", value, StringComparison.Ordinal));

    private static List<RawStep> StepsOf(int run)
    {
        var choices = new Choices(run);
        // The first step's seed selects the features of the run. A multiple of 8 would add a backlog, which is slow to compare.
        List<RawStep> steps = [new(Verb: 0, LaterMs: 0, SameEntry: false, Seed: run % 8 == 0 ? run + 2 : run)];
        while (steps.Count < StepsPerRun)
        {
            int lowest = choices.OneIn(4) ? 0 : ModelRun.FirstLongJobVerb;
            int verb = lowest + choices.Below(ModelRun.FirstDefaultsVerb - lowest);
            steps.Add(new RawStep(verb, choices.Of(0, choices.Below(200)), choices.OneIn(4), choices.Below(int.MaxValue)));
        }

        return steps;
    }
}
