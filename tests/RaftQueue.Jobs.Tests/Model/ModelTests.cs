using FsCheck;
using FsCheck.Fluent;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

public sealed class ModelTests
{
    /// <summary>
    /// A failing run prints the steps with the model's results, and FsCheck prints the seed. Pass the seed to <c>WithReplay</c>
    /// to reproduce the failure.
    /// </summary>
    /// <remarks>
    /// With only 16 resident pages, most pages are evicted repeatedly, which must affect nothing but speed. Checking reads is
    /// slow, and one case suffices for it, because each case has a replica of both kinds.
    /// </remarks>
    [Theory]
    [InlineData(0, 16)]
    [InlineData(16, 0)]
    public void TheStoreMatchesTheReferenceModel(int localPages, int followerPages)
    {
        Gen<RawStep> step =
            from verb in Gen.Choose(0, ModelRun.MaxVerb)
            from later in Gen.Frequency((4, Gen.Constant(0)), (4, Gen.Choose(1, 400)), (1, Gen.Choose(400, 4000)))
            from same in Gen.Frequency((3, Gen.Constant(false)), (1, Gen.Constant(true)))
            from seed in Gen.Choose(0, int.MaxValue)
            select new RawStep(verb, later, same, seed);
        Gen<RawStep[]> steps = Gen.Choose(1, 60).SelectMany(count => Gen.ArrayOf(step, count));
        Prop.ForAll(Arb.From(steps, Shrink), list => ModelRun.Check(list, localPages, followerPages, checkReads: localPages == 0))
            .Check(Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(120)));
    }

    /// <summary>The steps reject an event, retry it, supersede it, and reject it again with the same error.</summary>
    [Fact]
    public void RejectingASupersededEventIsNoRepeat() =>
        ModelRun.Check(
            [new(33, 0, false, 1821584164), new(43, 0, false, 270816363), new(33, 0, false, 38008264)],
            localPages: 0,
            followerPages: 16,
            checkReads: true
        );

    /// <summary>
    /// Shrinks by removing ranges of steps, then single steps, and then by shortening the delays between steps.
    /// </summary>
    private static IEnumerable<RawStep[]> Shrink(RawStep[] steps)
    {
        for (int size = steps.Length / 2; size >= 1; size /= 2)
        {
            for (int start = 0; start + size <= steps.Length; start += size)
                yield return [.. steps[..start], .. steps[(start + size)..]];
        }

        for (int i = 0; i < steps.Length; i++)
        {
            if (steps[i].LaterMs == 0)
                continue;
            RawStep[] copy = [.. steps];
            copy[i] = steps[i] with { LaterMs = steps[i].LaterMs / 2 };
            yield return copy;
        }
    }
}
