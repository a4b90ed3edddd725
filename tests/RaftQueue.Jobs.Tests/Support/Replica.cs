using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>A job store with its pages. It applies entries and exposes the output of the last one.</summary>
public sealed class Replica : IDisposable
{
    public static readonly Incarnation Local = new(0xA11CE);

    private readonly PageStoreOptions _options;

    /// <summary>Creates an empty replica.</summary>
    /// <param name="checkReads">Whether to verify that pages pinned for reading are not modified.</param>
    /// <param name="residentPages">The maximum number of pages in memory, or 0 for no limit.</param>
    /// <param name="file">The file that backs evicted pages.</param>
    public Replica(bool checkReads = true, int residentPages = 0, CheckpointFile? file = null, ushort shard = 0)
    {
        _options = new PageStoreOptions { CheckReads = checkReads, MaxResidentPages = residentPages };
        Pages = PageStore.Create(_options, file);
        Store = JobStore.Create(Pages, new ShardId(shard), ClusterVersions.TestOnly);
    }

    public PageStore Pages { get; private set; }

    public JobStore Store { get; private set; }

    public ApplyOutput Output { get; init; } =
        new()
        {
            Local = Local,
            Created = [],
            OperationSteps = [],
            IsAwaited = static _ => true,
        };

    public void Apply(byte[] entry)
    {
        Output.Clear();
        Assert.True(EntryHeader.TryRead(entry, out EntryHeader header));
        Store.Apply(header, entry, Output);
        Assert.Equal(0, Pages.LivePins);
    }

    /// <summary>Reopens the store from its pages alone, discarding all other in-memory state.</summary>
    public void Reopen()
    {
        Store.Dispose();
        Store = JobStore.Open(Pages, ClusterVersions.TestOnly);
    }

    /// <summary>Writes and commits a checkpoint, then reopens the store from it.</summary>
    public void Reload(CheckpointFile file)
    {
        using (CheckpointWriter writer = file.BeginWrite(Pages.Freeze(Checkpoint())))
        {
            while (writer.Outcome == CheckpointOutcome.Writing)
                writer.RunOnce();
            writer.Commit();
        }

        Store.Dispose();
        Pages.Dispose();
        Pages = file.Load(_options);
        Store = JobStore.Open(Pages, ClusterVersions.TestOnly);
    }

    public CheckpointInfo Checkpoint() =>
        new()
        {
            Index = Store.AppliedIndex,
            Term = Store.AppliedTerm,
            TimestampMs = Store.LastTimestampMs,
            StateHash = Store.StateHash,
        };

    /// <summary>Returns the encoded results of the last entry.</summary>
    public List<byte[]> Results() => Output.Results.ConvertAll(result => Output.Encoded(result).ToArray());

    /// <summary>Counts the dead dependents of a cluster with one shard.</summary>
    public List<(string Queue, long Dead, long Orphaned)> CountDeadDependents()
    {
        var tally = new DeadDependentTally(shards: 1);
        while (tally.NextShard is not null)
            Store.Lists.Count(tally);
        return [.. tally.Queues];
    }

    /// <summary>Returns the job as text, or null if it does not exist.</summary>
    public string? Job(JobId id) => Snapshot(id)?.ToString();

    /// <summary>Returns a snapshot of the job, or null if it does not exist.</summary>
    public JobDetails? Snapshot(JobId id)
    {
        using var buffer = new PooledBuffer();
        if (!Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)))
            return null;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView view));
        Assert.True(reader.IsAtEnd);
        return ViewText.Of(view);
    }

    /// <summary>Returns the job's log, or null if the job does not exist.</summary>
    public ModelLog? Log(JobId id)
    {
        using var buffer = new PooledBuffer();
        return Store.TryWriteLog(id, buffer) ? ModelLog.Decode(buffer.WrittenSpan) : null;
    }

    /// <summary>Returns the job's messages without their keys, which no read shows.</summary>
    public List<ModelMailbox.Message> Messages(JobId id)
    {
        using var buffer = new PooledBuffer();
        Assert.True(Store.TryWriteMessages(id, new MessagePosition([], 0), buffer));
        List<ModelMailbox.Message> messages = [];
        for (var reader = new MessagePackReader(buffer.WrittenSpan); !reader.IsAtEnd; )
        {
            Assert.True(MessageView.TryRead(ref reader, out MessageView view));
            messages.Add(new(new(ViewText.Text(view.Name)!, view.Index), view.SentAtMs, ViewText.Text(view.Payload)));
        }

        return messages;
    }

    /// <summary>Returns the queue as text, or null if it does not exist.</summary>
    public string? Queue(string name)
    {
        using var buffer = new PooledBuffer();
        if (!Store.TryWriteQueue(System.Text.Encoding.UTF8.GetBytes(name), new MessagePackWriter(buffer)))
            return null;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        return ViewText.Of(view).ToString();
    }

    /// <summary>Returns all recurring schedules as text.</summary>
    public List<string> Schedules()
    {
        using var buffer = new PooledBuffer();
        Store.WriteSchedules([], int.MaxValue, int.MaxValue, buffer);
        var schedules = new List<string>();
        var reader = new MessagePackReader(buffer.WrittenSpan);
        while (!reader.IsAtEnd)
        {
            Assert.True(ScheduleView.TryRead(ref reader, out ScheduleView view));
            schedules.Add(ViewText.Of(view));
        }

        return schedules;
    }

    public ScheduleView Schedule(string name)
    {
        byte[] utf8 = System.Text.Encoding.UTF8.GetBytes(name);
        var reader = new MessagePackReader(Command.Encode((in writer) => Assert.True(Store.TryWriteSchedule(utf8, writer))));
        Assert.True(ScheduleView.TryRead(ref reader, out ScheduleView view));
        return view;
    }

    /// <summary>Returns the purge, redrive or bulk change as text, or null if it does not exist.</summary>
    public string? Operation(OperationId id)
    {
        using var buffer = new PooledBuffer();
        if (!Store.TryWriteOperation(id, new MessagePackWriter(buffer)))
            return null;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(OperationView.TryRead(ref reader, out OperationView view));
        return ResultText.Operation(view);
    }

    public void Dispose()
    {
        Store.Dispose();
        Output.Dispose();
        Pages.Dispose();
    }
}
