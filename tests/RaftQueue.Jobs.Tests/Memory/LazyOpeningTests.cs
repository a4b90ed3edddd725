using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Pages;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests that loading a shard's state from a checkpoint reads only a few pages, and that each later operation reads only a few
/// more.
/// </summary>
public sealed class LazyOpeningTests
{
    private const int Queues = 1500;

    [Fact]
    public void OpeningReadsNamesAndNotQueues()
    {
        using CheckpointFile file = NewFile();
        using Replica replica = CreateFilledReplica(file);
        replica.Reload(file);
        long allocated = replica.Pages.AllocatedPages;
        Assert.True(allocated > Queues);
        // Opening the state reads a few fixed pages and the queue names, of which a page holds 30.
        Assert.InRange(replica.Pages.Counters.ColdReads, 1, 4 + (Queues / 30));

        // The first query reads the queue's page, the page of its first ready job, and the page that locates that job. A second
        // query reads nothing.
        long before = replica.Pages.Counters.ColdReads;
        string? one = replica.Queue("q0700");
        Assert.Contains("q0700", one, StringComparison.Ordinal);
        Assert.InRange(replica.Pages.Counters.ColdReads - before, 1, 4);
        before = replica.Pages.Counters.ColdReads;
        Assert.Equal(one, replica.Queue("q0700"));
        Assert.Equal(before, replica.Pages.Counters.ColdReads);
        Assert.Null(replica.Queue("q9999"));
    }

    [Fact]
    public void AReopenedStateProducesTheSamePages()
    {
        using CheckpointFile file = NewFile();
        using CheckpointFile other = NewFile();
        using Replica uninterrupted = CreateFilledReplica(file);
        using Replica reopened = CreateFilledReplica(other);
        reopened.Reload(other);
        for (long index = 2; index < 30; index++)
        {
            byte[] entry = Entries.Build(
                index,
                2_000_000 + index,
                [
                    new Command(
                        CommandType.Enqueue,
                        Replica.Local,
                        (ulong)index,
                        Bodies.Enqueue($"q{index * 53:0000}", single: false, [new PlainJob()])
                    ),
                    new Command(
                        CommandType.Enqueue,
                        Replica.Local,
                        (ulong)index + 1000,
                        Bodies.Enqueue($"new{index % 3}", single: false, [new PlainJob()])
                    ),
                    new Command(
                        CommandType.Lease,
                        Replica.Local,
                        (ulong)index + 2000,
                        Bodies.Lease([$"q{index * 31:0000}"], 2, 1000, "w")
                    ),
                ]
            );
            uninterrupted.Apply(entry);
            reopened.Apply(entry);
            if (index % 9 == 0)
                reopened.Reload(other);
        }

        Model.ModelRun.AssertSamePages(uninterrupted, reopened);
    }

    private static Replica CreateFilledReplica(CheckpointFile file)
    {
        var replica = new Replica(residentPages: 64, file: file);
        var commands = new List<Command>
        {
            new(CommandType.Settings, Replica.Local, 1, Bodies.Settings(new ReplicatedSettings())),
        };
        for (int i = 0; i < Queues; i++)
        {
            byte[] body = Bodies.Enqueue($"q{i:0000}", single: false, [new PlainJob { Payload = "1" }]);
            commands.Add(new Command(CommandType.Enqueue, Replica.Local, (ulong)i + 2, body));
        }

        replica.Apply(Entries.Build(1, 1_000_000, commands));
        return replica;
    }

    private static CheckpointFile NewFile()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        return CheckpointFile.OpenOrCreate(disk, "/data/checkpoint", new CheckpointOptions());
    }
}
