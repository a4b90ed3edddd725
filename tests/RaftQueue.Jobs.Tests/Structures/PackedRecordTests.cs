using System.Runtime.InteropServices;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.Tests.Structures;

public sealed class PackedRecordTests
{
    [Fact]
    public void APackedRecordHasTheDocumentedBytes()
    {
        var job = new JobRecord
        {
            Sequence = 0x0001_0000_0203,
            Version = 4,
            Fence = 5,
        };
        byte[] stored = new byte[PackedRecord.LengthOf(job)];
        Array.Fill(stored, byte.MaxValue);
        PackedRecord.Write(stored, job);
        // The mask selects words 0, 2, 8 and 44.
        Assert.Equal("0501000000100000" + "0302010004000500" + new string('0', 64), Convert.ToHexString(stored));
    }

    /// <summary>The records have any number of zero words, so they outgrow their cells and reach the unpacked length.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AJobIsLoadedAsItWasSavedInEveryForm(bool isLarge) => Replay.Run(1, random =>
        {
            using PageStore pages = TestPages.Create();
            var blobs = new BlobStore(pages, PageNumber.Root, RootPage.JobBlobsHeader);
            QueueBytes bytes = new ShardState(pages, RootPage.Create(pages, default)).Bytes;
            using var table = new JobTable(pages, PageNumber.Root, RootPage.JobsHeader, blobs, () => isLarge, bytes);
            long[] slots =
            [
                .. Enumerable.Range(0, 200).Select(i => table.Allocate(slotTag: 7, district: 0, isPacked: i % 2 == 0)),
            ];
            var expected = new JobRecord[slots.Length];
            for (int step = 0; step < 5_000; step++)
            {
                int index = random.Below(slots.Length);
                Assert.Equal(BytesOf(expected[index]), BytesOf(table.Load(slots[index])));
                Span<ushort> words = MemoryMarshal.Cast<JobRecord, ushort>(expected.AsSpan(index, 1));
                int density = random.Below(11);
                foreach (ref ushort word in words)
                    word = random.Below(10) < density ? (ushort)random.NextUInt64() : (ushort)0;
                ref JobRecord job = ref expected[index];
                job.State = random.Below(4) == 0 ? JobState.Ready : JobState.Scheduled;
                if (random.Below(2) == 0)
                {
                    (job.Payload, job.Rare, job.Run) = (BlobRef.None, BlobRef.None, BlobRef.None);
                    table.Move(slots[index], ref job, district: random.Below(3), isPacked: random.Below(4) != 0);
                }

                table.Save(slots[index], job);
                Assert.Equal(slots.Length, blobs.Count);
            }
        });

    private static byte[] BytesOf(JobRecord job) => MemoryMarshal.AsBytes(new ReadOnlySpan<JobRecord>(in job)).ToArray();
}
