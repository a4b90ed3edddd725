using System.Runtime.InteropServices;
using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// A fault-free, single-node cluster that is restored from a backup. Its clock is set far enough ahead that all idempotency keys
/// of the original cluster have expired.
/// </summary>
internal sealed class RestoredCluster : IDisposable
{
    private const long DrainMs = 600_000;
    private const int JobsPerLease = 500;

    private readonly SimulatedCluster _cluster;
    private readonly Workload _workload;
    private readonly byte[] _backup;

    /// <summary>Prepares a single node with an empty disk.</summary>
    /// <param name="backup">The content of the backup file.</param>
    /// <param name="workload">The workload of the original cluster.</param>
    /// <param name="originalEndMs">When the original run ended, Unix ms.</param>
    public RestoredCluster(byte[] backup, Workload workload, long originalEndMs)
    {
        _workload = workload;
        _backup = backup;
        _cluster = new SimulatedCluster(1, workload.Shards, seed: 1, options =>
            options with
            {
                Settings = workload.Settings,
                ResidentPagesPerShard = 4_096,
            }
        );
        _cluster.OmitsTimelineFromErrors = true;
        _cluster.Clock.JumpWallMs(originalEndMs + (2 * workload.Settings.IdempotencyWindowMs) - _cluster.Clock.WallUnixMs);
        using var file = new BackupFile(new MemoryStream(backup), "backup", Releases.New);
        Cut = [.. Enumerable.Range(0, workload.Shards).Select(shard => file.CheckpointOf(new ShardId((ushort)shard)).Info.Index)];
    }

    private delegate void BodyWriter(in MessagePackWriter writer);

    /// <summary>For each shard, the index of the backup's checkpoint in the log of the original cluster.</summary>
    public IReadOnlyList<LogIndex> Cut { get; }

    private Node Node => _cluster[1].Node!;

    /// <summary>
    /// Restores the backup with a release, which must refuse it if and only if it is too new, and starts the node with the new
    /// release. Every shard must have its version from <paramref name="versions"/>.
    /// </summary>
    public void Start(string name, byte[] versions, byte release)
    {
        bool isRestored = TryRestore(release);
        Require.That(
            isRestored == (versions.Max() <= release),
            $"P18: {name} has version {versions.Max()}, but release {release} {(isRestored ? "restores" : "refuses")} it"
        );
        Require.That(isRestored || TryRestore(Releases.New), $"P18: the new release refuses {name}");
        _cluster[1].InstalledRelease = Releases.New;
        _cluster.StartAll();
        Require.That(
            Node.Shards.Select(shard => StoreOf(shard).ClusterVersion).SequenceEqual(versions),
            $"P18: the shards that were restored from {name} do not have the versions {string.Join(' ', versions)}"
        );
    }

    /// <summary>Requires that all shards have reached exactly this version, and that they can be upgraded.</summary>
    public void RequireVersionThenUpgrade(string name, byte version)
    {
        _cluster.RunFor(100);
        Require.That(
            Node.Shards.All(shard => StoreOf(shard).ClusterVersion == version),
            $"P18: not every shard that was restored from {name} ends at version {version}"
        );
        ClusterUpgrade outcome = _cluster.Await(new ValueTask<ClusterUpgrade>(ClusterUpgrade.RunAsync(Node)), "an upgrade");
        Require.That(
            outcome.Result == ClusterChangeResult.Done && Node.Status().ClusterVersion == Releases.New,
            $"P18: the upgrade of the cluster that was restored from {name} ends with {outcome}"
        );
    }

    /// <summary>
    /// Delivers the cross-shard messages that were pending in the backup, lifts all limits, acks every job that can run and
    /// completes every external job. Returns the resulting state for the restore checker.
    /// </summary>
    public RestoreRecord Drain(string name)
    {
        // Capture the state of the backup before the restored node applies any entry.
        ShardMessage[] pending = [.. Node.Shards.SelectMany(shard => StoreOf(shard).Messages())];
        LogIndex[] start = [.. Node.Shards.Select(shard => StoreOf(shard).AppliedIndex)];
        Dictionary<JobId, LogIndex> receipts = WatchReceipts(pending);
        _cluster.RunUntil(() => Node.IsReady, "the restored cluster is ready");
        LiftLimits();
        AwaitQuiet();
        _cluster.AfterSlice = null;
        (ShardExchange, bool)[] delivered = Array.ConvertAll(pending, message =>
            (
                ShardExchange.Read(message.To, message.Type, message.Body)!.Value,
                (ReplayedIndex(message, name) ?? receipts.GetValueOrDefault(message.From)) > start[message.To.Value]
            )
        );

        // A job that waits keeps its group's slot, so the rest of its group can run only after it is cancelled.
        var blocked = new List<(string, bool)>();
        for (Work(name); Blocked(JobReason.Dependency) is { Count: > 0 } waiting; Work(name))
        {
            blocked.AddRange(waiting.Select(id => ($"{id}", HasUnmetDependency(id))));
            foreach (JobId id in waiting)
                Submit(
                    id.Shard,
                    CommandType.Cancel,
                    Encode((in writer) => CancelOrRetryCommand.Write(writer, default, id, null, false))
                );
            AwaitQuiet();
            Require.That(!Blocked(JobReason.Dependency).Intersect(waiting).Any(), $"P17: {name}: a job cannot be cancelled");
        }

        QuotaClient.DeleteAll(_cluster);
        return new RestoreRecord
        {
            Name = name,
            Pending = delivered,
            Blocked = [.. blocked, .. Blocked(reason: null).Select(id => ($"{id}", false))],
            Permits = [.. Node.Shards.SelectMany(Permits)],
        };
    }

    public void Dispose() => _cluster.Dispose();

    private bool TryRestore(byte release)
    {
        _cluster[1].InstalledRelease = release;
        try
        {
            _cluster.Restore(_cluster[1], _backup);
            return true;
        }
        catch (UnsupportedVersionException)
        {
            _cluster.Wipe(_cluster[1]);
            return false;
        }
    }

    private JobStore StoreOf(ShardId shard) => Node.Parts.Applies[shard.Value].Store;

    private void AwaitQuiet() =>
        _cluster.RunUntil(
            () => Node.Shards.All(shard => StoreOf(shard) is { HasMessages: false, HasDueWork: false }),
            "the restored cluster delivers its messages and completes its bulk operations"
        );

    /// <summary>
    /// Collects the log index in each message's receipt after every slice, because later messages discard the receipt.
    /// </summary>
    private Dictionary<JobId, LogIndex> WatchReceipts(ShardMessage[] messages)
    {
        var indexes = new Dictionary<JobId, LogIndex>();
        var checkedAt = new LogIndex[Node.Shards.Count];
        ILookup<ShardId, ShardMessage> byReceiver = messages.ToLookup(message => message.To);
        _cluster.AfterSlice = () =>
        {
            foreach (ShardId shard in Node.Shards.Where(shard => StoreOf(shard).AppliedIndex != checkedAt[shard.Value]))
            {
                checkedAt[shard.Value] = StoreOf(shard).AppliedIndex;
                foreach (ShardMessage message in byReceiver[shard])
                {
                    Require.Readable(CommandEnvelope.TryRead(message.Body, out CommandEnvelope envelope));
                    if (StoreOf(shard).ReceiptIndexOf(envelope) is { Value: > 0 } index)
                        indexes[message.From] = index;
                }
            }
        };
        return indexes;
    }

    /// <summary>
    /// Sends a cross-shard message again, and returns the log index at which the receiver says that it applied the original.
    /// Returns null if the receiver only remembers that the sender has confirmed the message.
    /// </summary>
    private LogIndex? ReplayedIndex(ShardMessage message, string name)
    {
        CommandOutcome outcome = Submit(message.To, message.Type, message.Body);
        if (outcome.Code == ResultCode.WrongState)
            return null;
        Require.Readable(CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result));
        Require.That(result.Replayed, $"P17: {name}: shard {message.To} does not remember {message.Type} {message.From}");
        return result.Index;
    }

    private void LiftLimits()
    {
        byte[] noSettings = Encode((in writer) => new SettingsPatch().Write(writer));
        foreach (ShardId shard in Node.Shards)
        {
            foreach (byte[] name in (_workload.HasSchedules ? Workload.Schedules : []).Select(Encoding.UTF8.GetBytes))
                Submit(shard, CommandType.DeleteSchedule, Encode((in writer) => ScheduleCommand.Write(writer, default, name)));
            foreach (byte[] name in (_workload.HasNamedLimits ? Workload.LimitSettings : []).Select(Encoding.UTF8.GetBytes))
            {
                var ample = new Limit(Concurrency: 1_000_000, Rate: null);
                Submit(shard, CommandType.PutLimit, Encode((in writer) => PutLimitCommand.Write(writer, default, name, ample)));
            }

            foreach (byte[] name in Queues(shard).Select(queue => queue.Name))
            {
                Submit(shard, CommandType.Resume, TestCommands.OfQueue(name));
                Submit(
                    shard,
                    CommandType.PutQueue,
                    Encode((in writer) => PutQueueCommand.Write(writer, default, name, true, noSettings))
                );
            }
        }
    }

    private void Work(string name)
    {
        long endMs = _cluster.Clock.WallUnixMs + DrainMs;
        for (long waitMs = 100; WorkOnce(out bool hasFinishedJobs) || (hasFinishedJobs = CompleteExternalJobs()); AwaitQuiet())
        {
            Require.That(_cluster.Clock.WallUnixMs < endMs, $"P17: {name}: jobs are still unfinished after {DrainMs} ms");
            if (!hasFinishedJobs)
                _cluster.RunFor(waitMs = Math.Min(2 * waitMs, 5_000));
        }
    }

    /// <summary>Completes the external jobs that wait, and returns whether there were any.</summary>
    private bool CompleteExternalJobs()
    {
        List<JobId> waiting = Blocked(JobReason.External);
        foreach (JobId id in waiting)
        {
            byte[] body = Encode((in writer) => new CompleteCommand { Slot = id.Slot, Sequence = id.Sequence }.Write(writer));
            Submit(id.Shard, CommandType.Complete, body);
        }

        return waiting.Count > 0;
    }

    /// <summary>Leases and acks one batch of each queue. Returns false if no job was ready, scheduled or leased.</summary>
    private bool WorkOnce(out bool hasFinishedJobs)
    {
        hasFinishedJobs = false;
        bool hasWork = false;
        foreach (ShardId shard in Node.Shards)
        {
            foreach ((byte[] queue, _) in Queues(shard).Where(queue => queue.Unfinished > 0))
            {
                hasWork = true;
                var lease = new LeaseSegment(shard, TestCommands.Lease(queue, JobsPerLease, 60_000));
                CommandOutcome leased = _cluster.Await(Node.LeaseAsync([lease], waitMs: 0, default), "a lease after the restore");
                List<(JobId Job, ulong Fence, string)> grants = TestCommands.Grants(leased);
                if (grants.Count == 0)
                    continue;
                hasFinishedJobs = true;
                Submit(
                    shard,
                    CommandType.Ack,
                    Encode(
                        (in writer) =>
                        {
                            LeaseVerbCommand.WriteStart(writer, default, grants.Count);
                            foreach ((JobId job, ulong fence, _) in grants)
                                new AckItem { Lease = new LeaseReference(job.Slot, job.Sequence, fence) }.Write(writer);
                        }
                    )
                );
            }
        }

        return hasWork;
    }

    private List<(byte[] Name, long Unfinished)> Queues(ShardId shard)
    {
        using var buffer = new PooledBuffer();
        StoreOf(shard).WriteQueues([], int.MaxValue, int.MaxValue, buffer);
        var queues = new List<(byte[], long)>();
        for (var reader = new MessagePackReader(buffer.WrittenSpan); !reader.IsAtEnd; )
        {
            Require.Readable(QueueView.TryRead(ref reader, out QueueView view));
            long unfinished = view.CountOf(JobState.Ready) + view.CountOf(JobState.Scheduled) + view.CountOf(JobState.Leased);
            queues.Add((view.Name.ToArray(), unfinished));
        }

        return queues;
    }

    /// <summary>Returns the jobs that are blocked for this reason, or for any reason if it is null.</summary>
    private List<JobId> Blocked(JobReason? reason)
    {
        JobFilter blocked = new ModelFilter { States = [JobState.Blocked] }.Encoded();
        var jobs = new List<JobId>();
        using var buffer = new PooledBuffer();
        foreach (ShardId shard in Node.Shards)
        {
            using var found = new PooledBuffer();
            long next = 0;
            do next = StoreOf(shard).FindJobs(blocked, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), next, found);
            while (next != 0);

            foreach (ListedJob listed in MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan))
            {
                var id = new JobId(listed.Sequence, shard, listed.Slot);
                Require.Readable(TryReadJob(id, buffer, out JobView job));
                if (reason is null || job.Reason == reason)
                    jobs.Add(id);
            }
        }

        return jobs;
    }

    private bool HasUnmetDependency(JobId id)
    {
        using var buffer = new PooledBuffer();
        using var other = new PooledBuffer();
        Require.Readable(TryReadJob(id, buffer, out JobView job));
        for (int i = 0; i < job.DependencyCount; i++)
        {
            Require.Readable(DependencyRow.TryRead(ref job.Dependencies, out DependencyRow dependency));
            if (dependency.IsOpen && TryReadJob(dependency.Id, other, out JobView view) && view.State != JobState.Succeeded)
                return true;
        }

        return false;
    }

    private bool TryReadJob(JobId id, PooledBuffer buffer, out JobView job)
    {
        job = default;
        buffer.Clear();
        if (!StoreOf(id.Shard).TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)))
            return false;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        return JobView.TryRead(ref reader, out job);
    }

    private List<(string Limit, long Running)> Permits(ShardId shard)
    {
        using var buffer = new PooledBuffer();
        StoreOf(shard).WriteLimits([], int.MaxValue, int.MaxValue, buffer);
        var permits = new List<(string, long)>();
        for (var reader = new MessagePackReader(buffer.WrittenSpan); !reader.IsAtEnd; )
        {
            Require.Readable(LimitView.TryRead(ref reader, out LimitView view));
            permits.Add(($"{Encoding.UTF8.GetString(view.Name)} of shard {shard}", view.Running));
        }

        return permits;
    }

    private CommandOutcome Submit(ShardId shard, CommandType type, byte[] body)
    {
        CommandOutcome outcome = _cluster.Await(Node.SubmitAsync(shard, type, body), $"{type} after the restore");
        Require.That(outcome.Kind == OutcomeKind.Applied, $"P17: the restored cluster does not apply {type}: {outcome.Reason}");
        return outcome;
    }

    private static byte[] Encode(BodyWriter write)
    {
        using var buffer = new PooledBuffer();
        write(new MessagePackWriter(buffer));
        return buffer.WrittenSpan.ToArray();
    }
}
