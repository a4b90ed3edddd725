using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.Tests.Structures;

public sealed class JobLocationsTests
{
    [Theory]
    [InlineData(1, 6_000)]
    [InlineData(2, 40)]
    public void EachSlotKeepsItsLatestLocation(ulong seed, int maxSlots) => Replay.Run(seed, random =>
        {
            using PageStore pages = TestPages.Create();
            var locations = new JobLocations(pages, PageNumber.Root, TestPages.HeaderOffset);
            var model = new SortedDictionary<long, BlobRef>();
            ushort AnyTag() => random.Below(2) == 0 ? ushort.MinValue : ushort.MaxValue;
            long AnySlot() => ((long)AnyTag() << 32) + random.Below(3 * maxSlots / 2);
            for (int step = 0; step < 60_000; step++)
            {
                BlobRef location = BlobRef.InCell(1 + (uint)random.Below(int.MaxValue), random.Below(256), random.Below(256));
                long any = AnySlot();
                bool settles = step / 7_000 % 3 != 1;
                if (model.Count < maxSlots && random.Below(step / 20_000 % 2 == 0 ? 3 : 6) == 0)
                {
                    model.Add(locations.Allocate(AnyTag(), location), location);
                }
                else if (model.ContainsKey(any))
                {
                    if (random.Below(6) == 0)
                    {
                        locations.Free(any);
                        model.Remove(any);
                    }
                    else
                    {
                        locations.Set(any, location, settles);
                        model[any] = location;
                    }
                }

                long queried = random.Below(50) == 0 ? (long)random.NextUInt64() : AnySlot();
                Assert.Equal(model.TryGetValue(queried, out BlobRef expected), locations.TryGet(queried, out BlobRef found));
                if (expected != default)
                    Assert.Equal(expected, found);
                Assert.False(locations.AddColdPages(queried, []));
                Assert.Equal(model.Count, locations.Count);
            }

            long listed = 0;
            foreach (long slot in model.Keys.OrderBy(JobLocations.PositionOf))
                Assert.Equal(slot, listed = locations.NextAfter(listed, locations.HighWater));
            foreach ((long slot, BlobRef location) in model)
            {
                Assert.True(locations.TryGet(slot, out BlobRef found));
                Assert.Equal(location, found);
                locations.Free(slot);
                Assert.False(locations.TryGet(slot, out _));
            }

            TestPages.AssertOnlyHeaderLeft(pages, JobLocations.HeaderSize);
        });
}
