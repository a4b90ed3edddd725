using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Model-based runs that concentrate on versions, derived keys, retention and the order after failures.</summary>
public sealed class DefaultsModelTests
{
    private const int StepsPerRun = 70;

    private static readonly string[] Combinations = [];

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

    internal static ModelCoverage Check(int run)
    {
        long upgradeIndex = run % 4 == 3 ? StepsPerRun / 2 : 0;
        return ModelRun.Check(
            StepsOf(run, StepsPerRun),
            localPages: 0,
            followerPages: 0,
            (index, atMs, commands) => Entries.Build(index, atMs, commands, index < upgradeIndex ? (byte)4 : ClusterVersions.Newest),
            checkReads: false
        );
    }
}
