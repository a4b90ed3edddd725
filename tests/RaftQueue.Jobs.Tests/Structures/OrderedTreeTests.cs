using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Structures;

public sealed class OrderedTreeTests
{
    private static OrderedTree Open(PageStore pages) => new(pages, PageNumber.Root, TestPages.HeaderOffset);

    /// <summary>
    /// Maps a number to a tree entry so that entries sort like their numbers. The number is spread over the high and low bits of
    /// all three fields, so that every field takes part in some comparisons.
    /// </summary>
    private static TreeEntry Entry(int number) =>
        new(
            (long)(number >> 8) << 31 | (uint)(number >> 8),
            (long)((number >> 4) & 15) << 52 | 5,
            (long)(number & 15) << 44 | (uint)(number & 15)
        );

    [Theory]
    [InlineData(1, 1 << 20)]
    [InlineData(2, 1 << 13)]
    [InlineData(3, 1 << 16)]
    [InlineData(4, 300)]
    public void BehavesLikeASortedSet(ulong seed, int range) => Replay.Run(seed, random =>
        {
            using PageStore pages = TestPages.Create();
            OrderedTree tree = Open(pages);
            var model = new SortedSet<TreeEntry>(TreeOrder.Instance);
            for (int step = 0; step < TestRuns.Times(100_000); step++)
            {
                TreeEntry entry = Entry(random.Below(range));
                bool growing = step / TestRuns.Times(25_000) % 2 == 0;
                int choice = random.Below(10);
                if (choice < 2)
                {
                    bool found = tree.TryNext(entry, out TreeEntry next);
                    TreeEntry expected = model.GetViewBetween(entry, Entry(range)).FirstOrDefault(e => e != entry);
                    Assert.Equal(expected, next);
                    Assert.Equal(found, expected != default);
                    var through = new TreeEntry(entry.Major, TreeEntry.MaxMinor, TreeEntry.MaxValue);
                    found = tree.TryLastThrough(entry.Major, out TreeEntry last);
                    expected = model.GetViewBetween(default, through).Max;
                    Assert.Equal(expected, last);
                    Assert.Equal(found, model.Contains(expected));
                }
                else if (choice < (growing ? 8 : 4))
                {
                    Assert.Equal(model.Add(entry), tree.Insert(entry));
                }
                else if (choice == 9 && model.Count > 0)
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

                if (step % 500 == 0)
                {
                    int max = random.Below(2_000);
                    Assert.Equal(Math.Min(max, model.Count(e => e.Major <= entry.Major)), tree.CountThrough(entry.Major, max));
                    var end = new TreeEntry(entry.Major + 50, 0, 0);
                    Assert.Equal(
                        Math.Min(max, model.Count(e => !e.IsBefore(entry) && e.IsBefore(end))),
                        tree.CountBetween(entry, end, max)
                    );
                }

                if (step % 20_000 == 19_999)
                    Assert.Equal(model, TreeValidator.Validate(pages));
            }

            Assert.Equal(model.Count, tree.Count);
            foreach (TreeEntry entry in model.OrderBy(e => SplitMix64.Mix((ulong)e.Major ^ (ulong)e.Minor ^ (ulong)e.Value)))
                Assert.True(tree.Remove(entry));
            Assert.False(tree.TryFirst(out _));
            TestPages.AssertOnlyHeaderLeft(pages, OrderedTree.HeaderSize);
        });

    /// <summary>
    /// Each generated step inserts or removes a long run of entries, so that even a short history, which FsCheck shrinks well,
    /// reaches a tree height of three.
    /// </summary>
    [Fact]
    public void RunsOfInsertsAndRemovalsKeepTheTreeValid()
    {
        Gen<(int Kind, int Start, int Length, int Stride)> run =
            from kind in Gen.Choose(0, 6)
            from start in Gen.Choose(0, 100_000)
            from length in Gen.Choose(1, 12_000)
            from stride in Gen.Elements(1, -1, 7, -13, 7_919)
            select (kind, start, length, stride);
        Prop.ForAll(run.ListOf().ToArbitrary(), runs =>
            {
                using PageStore pages = TestPages.Create();
                OrderedTree tree = Open(pages);
                var model = new SortedSet<TreeEntry>(TreeOrder.Instance);
                foreach ((int Kind, int Start, int Length, int Stride) r in runs)
                {
                    Apply(tree, model, r);
                    if (!TreeValidator.Validate(pages).SequenceEqual(model))
                        return false;
                }

                while (RemoveSome(tree, 1_000) > 0)
                    TreeValidator.Validate(pages);
                return pages.AllocatedPages == 1;
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(40)).WithEndSize(12));
    }

    /// <summary>
    /// Removes up to <c>max</c> of the smallest entries, taking them from one leaf at a time, and returns the number removed.
    /// </summary>
    private static int RemoveSome(OrderedTree tree, int max)
    {
        var taken = new TreeEntry[max];
        int removed = 0;
        while (removed < max && tree.TryFirst(out TreeEntry first))
            removed += tree.TakeRun(first, new TreeEntry(TreeEntry.MaxMajor, 0, 0), taken.AsSpan(removed));
        return removed;
    }

    private static void Apply(OrderedTree tree, SortedSet<TreeEntry> model, (int Kind, int Start, int Length, int Stride) run)
    {
        if (run.Kind == 4)
        {
            Assert.Equal(Math.Min(run.Length, model.Count), RemoveSome(tree, run.Length));
            foreach (TreeEntry entry in model.Take(run.Length).ToList())
                model.Remove(entry);
            return;
        }

        TreeEntry[] entries =
        [
            .. Enumerable.Range(0, run.Length).Select(i => Entry((int)((run.Start + (long)i * run.Stride) & 0x1FFFF))),
        ];
        if (run.Kind > 4)
        {
            bool adds = run.Kind == 5;
            entries = [.. entries.Distinct().Where(entry => model.Contains(entry) != adds).Order(TreeOrder.Instance)];
            if (adds)
                tree.InsertAll(entries);
            else
                tree.RemoveAll(entries);
            if (adds)
                model.UnionWith(entries);
            else
                model.ExceptWith(entries);
            return;
        }

        foreach (TreeEntry entry in entries)
        {
            if (run.Kind == 3)
                Assert.Equal(model.Remove(entry), tree.Remove(entry));
            else
                Assert.Equal(model.Add(entry), tree.Insert(entry));
        }
    }

    [Fact]
    public void AnEmptyTreeFindsNothing()
    {
        using PageStore pages = TestPages.Create();
        OrderedTree tree = Open(pages);
        Assert.False(tree.TryFirst(out _));
        Assert.False(tree.TryNext(default, out _));
        Assert.False(tree.Remove(Entry(1)));
        Assert.Equal(0, tree.Count);
        TestPages.AssertOnlyHeaderLeft(pages, OrderedTree.HeaderSize);
    }

    [Fact]
    public void ExtremeEntriesAreStoredAndOutOfRangeEntriesThrow()
    {
        using PageStore pages = TestPages.Create();
        OrderedTree tree = Open(pages);
        var last = new TreeEntry(TreeEntry.MaxMajor, TreeEntry.MaxMinor, TreeEntry.MaxValue);
        Assert.True(tree.Insert(last));
        Assert.True(tree.Insert(default));
        Assert.False(tree.Insert(last));
        Assert.True(tree.TryFirst(out TreeEntry first));
        Assert.Equal(default, first);
        Assert.True(tree.TryNext(default, out TreeEntry next));
        Assert.Equal(last, next);
        Assert.False(tree.TryNext(last, out _));
        Assert.Throws<InvariantViolationException>(() => tree.Insert(new TreeEntry(TreeEntry.MaxMajor + 1, 0, 0)));
        Assert.Throws<InvariantViolationException>(() => tree.Insert(new TreeEntry(-1, 0, 0)));
        Assert.Throws<InvariantViolationException>(() => tree.Insert(new TreeEntry(0, TreeEntry.MaxMinor + 1, 0)));
        Assert.Throws<InvariantViolationException>(() => tree.Insert(new TreeEntry(0, 0, TreeEntry.MaxValue + 1)));
    }

    [Fact]
    public void AFullLeafSplitsOnTheNextEntryOnly()
    {
        using PageStore pages = TestPages.Create();
        OrderedTree tree = Open(pages);
        for (int i = 0; i < 215; i++)
            tree.Insert(Entry(i * 2));
        Assert.Equal(2, pages.AllocatedPages);
        tree.Insert(Entry(1));
        Assert.Equal(4, pages.AllocatedPages);
        TreeValidator.Validate(pages);
    }

    [Fact]
    public void AscendingEntriesFillTheirPages()
    {
        using PageStore pages = TestPages.Create();
        OrderedTree tree = Open(pages);
        for (int i = 0; i < 100_000; i++)
            tree.Insert(Entry(i));
        Assert.InRange(BytesPerEntry(pages, tree), 19.0, 19.3);
        TreeValidator.Validate(pages);
    }

    [Fact]
    public void RandomEntriesFillTwoThirdsAtLeast() => Replay.Run(21, random =>
        {
            using PageStore pages = TestPages.Create();
            OrderedTree tree = Open(pages);
            for (int i = 1; i <= 200_000; i++)
            {
                tree.Insert(new TreeEntry((long)(random.NextUInt64() >> 30), i, i));
                if (i % 10_000 == 0)
                    Assert.InRange(BytesPerEntry(pages, tree), 19.0, 28.8);
            }
        });

    private static double BytesPerEntry(PageStore pages, OrderedTree tree) =>
        (pages.AllocatedPages - 1) * (double)PageStore.PageSize / tree.Count;

    [Fact]
    public void TheSameHistoryGivesTheSamePages() => Replay.Run(22, random =>
        {
            ulong seed = random.NextUInt64();
            using PageStore one = TestPages.Create();
            using PageStore other = TestPages.Create();
            RunRandomOperations(Open(one), seed, 20_000, afterStep: _ => { });
            RunRandomOperations(Open(other), seed, 20_000, afterStep: step =>
            {
                if (step == 7_000)
                    other.Freeze(TestPages.Checkpoint(1));
            });
            TestPages.AssertSame(one, other);
        });

    [Fact]
    public void NoPageIsWrittenUnderAReadPin() => Replay.Run(23, random =>
        {
            using PageStore pages = TestPages.Create(checkReads: true);
            RunRandomOperations(Open(pages), random.NextUInt64(), 3_000, afterStep: _ => Assert.Equal(0, pages.LivePins));
            TreeValidator.Validate(pages);
        });

    private static void RunRandomOperations(OrderedTree tree, ulong seed, int steps, Action<int> afterStep)
    {
        var random = new SplitMix64(seed);
        for (int step = 0; step < steps; step++)
        {
            TreeEntry entry = Entry(random.Below(5_000));
            if (random.Below(5) < 3)
                tree.Insert(entry);
            else
                tree.Remove(entry);
            afterStep(step);
        }
    }
}
