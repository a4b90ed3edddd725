using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Structures;

public sealed class LsmTreeTests
{
    private static LsmTree Open(PageStore pages) => new(pages, PageNumber.Root, TestPages.HeaderOffset);

    [Theory]
    [InlineData(1, 1 << 20)]
    [InlineData(2, 3_000)]
    [InlineData(3, 200)]
    public void BehavesLikeASortedSet(ulong seed, int range) => Replay.Run(seed, random =>
        {
            using PageStore pages = TestPages.Create();
            LsmTree tree = Open(pages);
            var model = new SortedSet<TreeEntry>(TreeOrder.Instance);
            for (int step = 0; step < TestRuns.Times(60_000); step++)
            {
                int number = random.Below(range);
                var entry = new TreeEntry(number / 3, number, number % 7);
                bool growing = step / TestRuns.Times(15_000) % 2 == 0;
                if (random.Below(10) < (growing ? 7 : 3))
                {
                    if (model.Add(entry))
                        tree.Insert(entry, mayMerge: step / TestRuns.Times(7_000) % 3 != 1);
                }
                else if (model.Count > 0 && random.Below(2) == 0)
                {
                    Assert.True(tree.TryFirst(out TreeEntry first));
                    Assert.Equal(model.Min, first);
                    Assert.True(tree.Remove(first));
                    model.Remove(first);
                }
                else
                {
                    Assert.Equal(model.Remove(entry), tree.Remove(entry));
                }

                bool found = tree.TryNext(entry, out TreeEntry next);
                TreeEntry expected = model.GetViewBetween(entry, new TreeEntry(range, 0, 0)).FirstOrDefault(e => e != entry);
                Assert.Equal((expected != default, expected), (found, next));
                Assert.Equal(model.Count, tree.Count);
                if (step % 300 == 0)
                    AssertSamePrefix(model, tree, random.Below(range / 3 + 1), random.Below(900));
            }

            foreach (TreeEntry entry in model)
                Assert.True(tree.Remove(entry));
            Assert.False(tree.TryFirst(out _));
            TestPages.AssertOnlyHeaderLeft(pages, LsmTree.HeaderSize);
        });

    private static void AssertSamePrefix(SortedSet<TreeEntry> model, LsmTree tree, long time, int max)
    {
        TreeEntry[] expected = [.. model.TakeWhile(e => e.Major <= time).Take(max)];
        var copied = new TreeEntry[max];
        int copyCount = Math.Min(expected.Length, PageStore.MaxPrefetchedPages);
        Assert.Equal(copyCount, tree.CopyThrough(time, copied));
        Assert.Equal(expected[..copyCount], copied[..copyCount]);
        Assert.Equal(expected.Length, tree.CountThrough(time, max));
    }

    /// <summary>
    /// In a plain B-tree, each random insert would dirty one of about 550 leaves. The LSM tree must dirty far fewer pages.
    /// </summary>
    [Fact]
    public void RandomInsertsDirtyFewPages()
    {
        using PageStore pages = TestPages.Create();
        LsmTree tree = Open(pages);
        var random = new SplitMix64(1);
        for (int i = 0; i < 80_000; i++)
            tree.Insert(new TreeEntry(random.Below(1 << 30), i, 0), mayMerge: true);
        for (int round = 0; round < 20; round++)
        {
            // Taking a checkpoint snapshot resets the count of dirty pages, so each round is counted separately.
            FrozenPages frozen = pages.Freeze(TestPages.Checkpoint(round + 1));
            for (int i = 0; i < 500; i++)
                tree.Insert(new TreeEntry(random.Below(1 << 30), 80_000 + (round * 500) + i, 0), mayMerge: true);
            Assert.InRange(pages.DirtyPages, 10, 130);
            frozen.Abort();
            while (pages.CleanUpStep()) { }
        }
    }
}
