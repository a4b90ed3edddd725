using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Structures;

public sealed class BlobStoreTests
{
    private static BlobStore Open(PageStore pages) => new(pages, PageNumber.Root, TestPages.HeaderOffset);

    private static void Check(BlobStore store, BlobRef blob, byte[] expected)
    {
        Assert.Equal(expected.Length, store.Length(blob));
        var read = new byte[expected.Length + 3];
        read.AsSpan().Fill(0xEE);
        store.Read(blob, read);
        Assert.True(read.AsSpan(0, expected.Length).SequenceEqual(expected));
        Assert.True(read.AsSpan(expected.Length).IndexOfAnyExcept((byte)0xEE) < 0);
    }

    public static TheoryData<int> Lengths() =>
        [
            0,
            1,
            15,
            16,
            17,
            24,
            25,
            100,
            255,
            256,
            257,
            288,
            289,
            1016,
            1017,
            1352,
            1353,
            2031,
            2032,
            2033,
            4091,
            4092,
            4093,
            8184,
            8185,
            100_000,
            BlobStore.MaxLength - 1,
            BlobStore.MaxLength,
        ];

    [Theory]
    [MemberData(nameof(Lengths))]
    [Trait("Category", "Long")]
    public void HoldsAnyLength(int length) => Replay.Run((ulong)length, random =>
        {
            using PageStore pages = TestPages.Create();
            BlobStore store = Open(pages);
            byte[] data = random.Bytes(length);
            BlobRef blob = store.Write(data);
            BlobRef second = store.Write(data);
            Assert.False(blob.IsNone);
            Assert.NotEqual(blob, second);
            Check(store, blob, data);
            store.Free(blob);
            Check(Open(pages), second, data);
            Assert.Equal(1, store.Count);
            store.Free(second);
            TestPages.AssertOnlyHeaderLeft(pages, BlobStore.HeaderSize);
        });

    [Fact]
    public void AnOversizedBlobThrowsAndAllocatesNothing()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        Assert.Throws<InvariantViolationException>(() => store.Write(new byte[BlobStore.MaxLength + 1]));
        TestPages.AssertOnlyHeaderLeft(pages, BlobStore.HeaderSize);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void BehavesLikeADictionary(ulong seed) => Replay.Run(seed, random =>
        {
            using PageStore pages = TestPages.Create();
            BlobStore store = Open(pages);
            var model = new List<(BlobRef Blob, byte[] Data)>();
            for (int step = 0; step < 30_000; step++)
            {
                bool growing = step / 6_000 % 2 == 0;
                if (model.Count == 0 || random.Below(10) < (growing ? 7 : 3))
                {
                    byte[] data = random.Bytes(Length(random));
                    model.Add((store.Write(data, RandomCluster(random)), data));
                }
                else if (random.Below(3) == 0)
                {
                    int at = random.Below(model.Count);
                    model[at] = (store.Move(model[at].Blob, RandomCluster(random)), model[at].Data);
                }
                else
                {
                    int at = random.Below(model.Count);
                    Check(store, model[at].Blob, model[at].Data);
                    store.Free(model[at].Blob);
                    model[at] = model[^1];
                    model.RemoveAt(model.Count - 1);
                }
            }

            Assert.Equal(model.Count, store.Count);
            foreach ((BlobRef blob, byte[] data) in model)
                Check(store, blob, data);
            foreach ((BlobRef blob, byte[] _) in model)
                store.Free(blob);
            TestPages.AssertOnlyHeaderLeft(pages, BlobStore.HeaderSize);
        });

    private static int RandomCluster(SplitMix64 random) =>
        random.Below(2) == 0 ? 0
        : random.Below(2) == 0 ? 1 + random.Below(4)
        : 1 + random.Below(BlobStore.MaxDistrict);

    [Fact]
    public void BlobsOfDifferentClustersShareNoPage()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        var clusters = new Dictionary<uint, int>();
        var firstOf = new Dictionary<int, BlobRef>();
        for (int i = 0; i < 4_000; i++)
        {
            int cluster = i / 80 * 7 % 50;
            BlobRef blob = store.Write(new byte[96], cluster);
            Assert.Equal(cluster, clusters.TryGetValue(blob.Page, out int known) ? known : cluster);
            clusters[blob.Page] = cluster;
            firstOf.TryAdd(cluster, blob);
        }

        foreach ((int cluster, BlobRef blob) in firstOf)
        {
            int other = (cluster + 1) % 50;
            Assert.Equal(other, store.DistrictOf(store.Move(blob, other)));
        }

        Assert.InRange(clusters.Count, 4_000 / 42, 4_000 / 42 + 50);
    }

    /// <summary>
    /// Blobs with similar due times are stored together in a cluster of pages. This test writes 200 blobs into each of 1,000
    /// successive clusters, and frees 95% of them before they become due.
    /// </summary>
    [Fact]
    public void SpaceFreedBeforeAClusterIsDueIsReused()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        var waiting = new Queue<BlobRef>();
        int left = 0;
        for (int cluster = 1; cluster <= 1_000; cluster++)
        {
            for (int i = 0; i < 200; i++)
                waiting.Enqueue(store.Write(new byte[96], cluster));
            for (int i = 0; waiting.Count > 2_000; i++)
            {
                BlobRef blob = waiting.Dequeue();
                if (i % 20 == 0)
                    left++;
                else
                    store.Free(blob);
            }
        }

        Assert.Equal(left + 2_000, store.Count);
        Assert.InRange(pages.AllocatedPages, 0, store.Count * 3 / 2 / 42 + 80);
    }

    [Fact]
    public void BlobsOfManyLengthsInManyClustersFillTheirPages()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        long bytes = 0;
        for (int i = 0; i < 60_000; i++)
        {
            int length = 1 + (i * 7 % 1_000);
            store.Write(new byte[length], 1 + (i * 31 % 1_999));
            bytes += length;
        }

        Assert.InRange(pages.AllocatedPages, bytes / PageStore.PageSize, bytes / PageStore.PageSize * 7 / 4);
    }

    [Fact]
    public void ASmallBlobCostsItsClassAndLittleMore()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        var data = new byte[100];
        for (int i = 0; i < 39_000; i++)
            store.Write(data);
        // Each 100-byte blob occupies a 104-byte cell, and a page holds 39 of those.
        Assert.Equal(1_000 + 2, pages.AllocatedPages);
    }

    [Fact]
    public void UsingAFreedReferenceThrows()
    {
        using PageStore pages = TestPages.Create();
        BlobStore store = Open(pages);
        BlobRef blob = store.Write([1, 2, 3]);
        store.Write([1, 2, 3]);
        store.Free(blob);
        Assert.Throws<InvariantViolationException>(() => store.Free(blob));
        Assert.Throws<InvariantViolationException>(() => store.Read(blob, new byte[3]));
        Assert.Throws<InvariantViolationException>(() => store.Length(BlobRef.None));
    }

    [Fact]
    public void TheSameHistoryGivesTheSamePages() => Replay.Run(8, random =>
        {
            ulong seed = random.NextUInt64();
            using PageStore one = TestPages.Create(checkReads: true);
            using PageStore other = TestPages.Create();
            RunRandomOperations(Open(one), seed, betweenSteps: null);
            int step = 0;
            RunRandomOperations(Open(other), seed, betweenSteps: () =>
            {
                if (step++ == 1_000)
                    other.Freeze(TestPages.Checkpoint(1));
            });
            TestPages.AssertSame(one, other);
        });

    private static int Length(SplitMix64 random) =>
        random.Below(20) switch
        {
            0 => 2_000 + random.Below(9_000),
            < 5 => random.Below(2_100),
            _ => random.Below(260),
        };

    private static void RunRandomOperations(BlobStore store, ulong seed, Action? betweenSteps)
    {
        var random = new SplitMix64(seed);
        var blobs = new List<BlobRef>();
        for (int step = 0; step < 2_000; step++)
        {
            betweenSteps?.Invoke();
            if (blobs.Count == 0 || random.Below(3) > 0)
            {
                blobs.Add(store.Write(random.Bytes(Length(random))));
            }
            else
            {
                int at = random.Below(blobs.Count);
                store.Free(blobs[at]);
                blobs.RemoveAt(at);
            }
        }
    }
}
