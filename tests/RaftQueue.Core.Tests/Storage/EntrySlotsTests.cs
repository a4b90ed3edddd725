using RaftQueue.Primitives;

namespace RaftQueue.Storage.Tests;

/// <summary>
/// Compares <c>EntrySlots</c>, the log's in-memory ring buffer of entries, with a plain list while it grows to thousands of
/// entries and shrinks again.
/// </summary>
public sealed class EntrySlotsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public void MatchesAListUnderRandomTruncation(int seed)
    {
        var random = new Random(seed);
        var slots = new EntrySlots();
        var terms = new List<long>(); // the terms of the retained entries
        long first = 1;
        for (int round = 0; round < 400; round++)
        {
            // Alternate between phases of growth and phases of shrinkage.
            int added = random.Next(round / 50 % 2 == 0 ? 200 : 20);
            for (int i = 0; i < added; i++)
            {
                terms.Add(random.Next(1, 1000));
                slots.Add(new EntrySlot(new Term(terms[^1]), 1, default, null));
            }

            int cut = random.Next(Math.Min(terms.Count, round / 50 % 2 == 0 ? 50 : 400) + 1);
            if (random.Next(4) == 0)
            {
                terms.RemoveRange(terms.Count - cut, cut);
                slots.TruncateAfter(new LogIndex(first - 1 + terms.Count));
            }
            else
            {
                terms.RemoveRange(0, cut);
                first += cut;
                slots.RemoveThrough(new LogIndex(first - 1));
            }

            Assert.Equal(terms.Count, slots.Count);
            Assert.Equal(first, slots.FirstIndex.Value);
            for (int i = 0; i < terms.Count; i++)
                Assert.Equal(terms[i], slots.At(new LogIndex(first + i)).Term.Value);
        }
    }

    [Fact]
    public void CapacityShrinksWhenEntriesAreReleased()
    {
        var slots = new EntrySlots();
        for (int i = 0; i < 100_000; i++)
            slots.Add(new EntrySlot(new Term(1), 1, default, null));
        Assert.InRange(slots.Capacity, 100_000, 200_000);
        slots.RemoveThrough(new LogIndex(99_900));
        Assert.InRange(slots.Capacity, 100, 400);
        Assert.Equal(100, slots.Count);
    }
}
