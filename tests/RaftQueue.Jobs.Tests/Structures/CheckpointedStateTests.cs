using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Structures;

/// <summary>
/// Tests the data structures across checkpoints: the snapshot of the pages that a checkpoint takes does not change, and a replica
/// that resumes from it reaches the same bytes.
/// </summary>
public sealed class CheckpointedStateTests
{
    private const string Directory = "/data/shard-0";
    private const string File = Directory + "/checkpoint";

    [Theory]
    [InlineData(41)]
    [InlineData(42)]
    [InlineData(43)]
    public void AReplicaThatLoadsACheckpointAndReplaysHasTheSamePages(ulong seed) => Replay.Run(seed, random =>
        {
            var disk = new FakeDisk(seed);
            disk.CreateDirectory(Directory);
            using CheckpointFile file = CheckpointFile.OpenOrCreate(disk, File, new CheckpointOptions { SliceBytes = 16 * 4096 });
            using PageStore pages = TestPages.Create();
            MixedState state = MixedState.Create(pages);
            for (int round = 1; round <= 3; round++)
            {
                for (int step = 0; step < 4_000; step++)
                    state.Step(random, growing: round != 2);
                (uint Page, byte[] Bytes)[] frozen = [.. TestPages.Dump(pages)];
                MixedState remembered = state.OpenIn(pages);
                ulong later = random.NextUInt64();

                using CheckpointWriter writer = file.BeginWrite(pages.Freeze(TestPages.Checkpoint(round)));
                Run(state, later, between: step =>
                {
                    if (step % 50 == 0 && writer.Outcome == CheckpointOutcome.Writing)
                        writer.RunOnce();
                });
                while (writer.Outcome == CheckpointOutcome.Writing)
                    writer.RunOnce();
                writer.Commit();
                using PageStore loaded = file.Load(new PageStoreOptions());
                Assert.Equal(frozen.Select(p => p.Page), TestPages.Dump(loaded).Select(p => p.Page));
                foreach ((uint page, byte[] bytes) in frozen)
                    Assert.Equal(bytes, TestPages.Copy(loaded, page));
                Run(remembered.OpenIn(loaded), later, between: _ => { });
                TestPages.AssertSame(pages, loaded);
            }

            state.RemoveAll();
            Assert.Equal(1, pages.AllocatedPages);
        });

    [Fact]
    public void SteadyWorkAllocatesNoManagedMemory() => Replay.Run(44, random =>
        {
            using PageStore pages = TestPages.Create();
            MixedState state = MixedState.Create(pages);
            for (int step = 0; step < 10_000; step++)
                state.Step(random, growing: true);
            state.RemoveAll();
            for (int step = 0; step < 8_000; step++)
                state.Step(random, growing: true);

            // Try up to three rounds: the runtime may allocate once on this thread when it recompiles a method, whereas a real
            // allocation would show in every round.
            long allocated = long.MaxValue;
            for (int round = 0; round < 3 && allocated > 2_000; round++)
            {
                long before = GC.GetAllocatedBytesForCurrentThread();
                for (int step = 0; step < 2_000; step++)
                    state.Step(random, growing: step % 2 == 0);
                allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            }

            Assert.InRange(allocated, 0, 2_000);
        });

    private static void Run(MixedState state, ulong seed, Action<int> between)
    {
        var random = new SplitMix64(seed);
        for (int step = 0; step < 3_000; step++)
        {
            state.Step(random, growing: step % 3 > 0);
            between(step);
        }
    }
}
