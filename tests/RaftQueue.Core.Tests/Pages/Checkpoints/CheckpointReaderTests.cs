using RaftQueue.Primitives;

namespace RaftQueue.Pages.Tests;

public sealed class CheckpointReaderTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(64)]
    public void AllPagesAreEnumeratedInOrder(int batchSize)
    {
        var world = new CheckpointWorld(90);
        for (int i = 1; i < 1_500; i++)
            world.Model.Allocate(world.Store);
        for (uint page = 2; page <= 1_500; page++)
        {
            if (page is > 300 and < 1_100 || page % 3 == 0)
                world.Model.Free(world.Store, page);
        }

        world.Checkpoint();
        using CheckpointReader reader = world.File.OpenReader()!;
        var names = new PageName[batchSize];
        var pages = new List<uint>();
        uint next = 0;
        int count = batchSize;
        while (count == batchSize)
        {
            count = reader.ListNext(ref next, names);
            foreach (PageName name in names.AsSpan(0, count))
            {
                Assert.True(reader.Has(name));
                pages.Add(name.Number);
            }
        }

        Assert.Equal(
            Enumerable.Range(1, 1_500).Select(page => (uint)page).Where(page => world.Store.IsAllocated(new PageNumber(page))),
            pages
        );
    }
}
