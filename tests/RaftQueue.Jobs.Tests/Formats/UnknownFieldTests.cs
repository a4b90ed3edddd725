using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Formats;

/// <summary>A later version can append a field to any record without changing what the record means to this version.</summary>
public sealed class UnknownFieldTests
{
    public static TheoryData<CommandType> Types =>
        [.. Enum.GetValues<CommandType>().Where(type => type.ExistsIn(Primitives.ClusterVersions.Newest))];

    [Theory]
    [MemberData(nameof(Types))]
    public void AnUnknownFieldInACommandChangesNeitherItsResultNorTheState(CommandType type)
    {
        foreach (CommandSample sample in SamplesOf(type))
        {
            using var original = new FormatScenario();
            string expected = original.Run(type, sample.Body, sample.IsSingle);
            Assert.StartsWith($"{sample.Code} at", expected, StringComparison.Ordinal);
            List<string?> state = original.VisibleState();
            foreach ((string path, byte[] body) in UnknownFields.Variants(sample.Body, sample.Lists))
            {
                using var extended = new FormatScenario();
                Assert.Equal((path, expected), (path, extended.Run(type, body, sample.IsSingle)));
                Assert.Equal(state, extended.VisibleState());
            }
        }
    }

    [Theory]
    [MemberData(nameof(Types))]
    public void AnUnknownFieldInAResultIsSkipped(CommandType type)
    {
        foreach (CommandSample sample in SamplesOf(type))
        {
            using var scenario = new FormatScenario();
            string expected = scenario.Run(type, sample.Body, sample.IsSingle);
            foreach (
                (string path, byte[] result) in UnknownFields.Variants(scenario.Shard.Replica.Results()[0], sample.ResultLists)
            )
                Assert.Equal((path, expected), (path, ResultText.Of(type, sample.IsSingle, result)));
        }
    }

    [Fact]
    public void AnUnknownFieldInTheViewOfAJobOrAnOperationIsSkipped()
    {
        using var scenario = new FormatScenario();
        scenario.Run(CommandType.Tick, Bodies.Tick(TickCommand.MaxPercent));
        scenario.Run(CommandType.Tick, Bodies.Tick(TickCommand.MaxPercent));
        JobStore store = scenario.Shard.Store;
        List<JobDetails> jobs = scenario.Jobs.ConvertAll(id => scenario.Shard.Replica.Snapshot(id)!);
        Assert.Contains(jobs, job => job.Origin is not null);
        Assert.Contains(jobs, job => job.MovedTo is not null);
        Assert.Contains(jobs, job => job.Predecessor is not null);
        Assert.Contains(jobs, job => job.HoldsGroup);
        Assert.Contains(jobs, job => job.UnreadMessages > 0);
        foreach ((JobId id, JobDetails expected) in scenario.Jobs.Zip(jobs))
        {
            byte[] view = Command.Encode((in MessagePackWriter writer) => Assert.True(store.TryWriteJob(id, true, writer)));
            foreach ((string path, byte[] extended) in UnknownFields.Variants(view, []))
            {
                var reader = new MessagePackReader(extended);
                Assert.True(JobView.TryRead(ref reader, out JobView job) && reader.IsAtEnd, path);
                Assert.Equal(expected.ToString(), ViewText.Of(job).ToString());
            }
        }

        byte[] progress = Command.Encode(
            (in MessagePackWriter writer) => Assert.True(store.TryWriteOperation(scenario.Move, writer))
        );
        var rows = new MessagePackReader([.. Assert.Single(UnknownFields.Variants(progress, [])).Encoded, .. progress]);
        Assert.True(OperationView.TryRead(ref rows, out OperationView first));
        Assert.True(OperationView.TryRead(ref rows, out OperationView second));
        Assert.Equal(second, first);
    }

    [Fact]
    public void AnUnknownValueAfterTheRareFieldsOfAJobIsSkipped()
    {
        byte[] stored = Command.Encode(
            (in MessagePackWriter writer) => new RareFields { KeepMs = 5, Group = "g"u8 }.WriteExceptOwner(writer)
        );
        byte[] extended = [.. stored, .. Enumerable.Repeat((byte)0xc0, 8), .. UnknownFields.Value];
        Assert.Equal(stored, Command.Encode((in MessagePackWriter writer) => RareFields.Read(extended).WriteExceptOwner(writer)));
    }

    [Fact]
    public void AnEnvelopeWithoutAKeyCanHaveAField()
    {
        byte[] envelope = UnknownFields.Pack(null, null, null, null, null, null, UnknownFields.Value);
        Assert.True(QueueCommand.TryRead(UnknownFields.Pack(envelope, "q"), out QueueCommand command));
        Assert.False(command.Envelope.HasKey);
        Assert.Equal("q"u8, command.Queue);
    }

    private static CommandSample[] SamplesOf(CommandType type)
    {
        using var scenario = new FormatScenario();
        CommandSample[] samples = CommandSample.Of(type, scenario);
        Assert.True(samples.Length > 0, $"Add a sample of {type} to {nameof(CommandSample)}.");
        return samples;
    }
}
