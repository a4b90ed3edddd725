using System.Collections.Concurrent;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>
/// Retries messages that ran out of attempts and stayed in their queue as dead jobs, which an SQS client cannot see. This happens
/// if the dead-letter queue is full, if the redrive policies form a cycle, or if the policy was removed. Thread-safe.
/// </summary>
internal sealed class StrandedMessages(RetryingRequests requests)
{
    private const int JobsPerScan = 100;
    private const int MaxTrackedQueues = 10_000;

    /// <summary>The pause between scans of a queue, so that jobs that must stay dead do not slow down every receive.</summary>
    private const long ScanIntervalMs = 10_000;

    private readonly ConcurrentDictionary<string, Scan> _scans = new(StringComparer.Ordinal);

    /// <summary>Examines the next page of the queue's dead jobs, if a scan is due, and retries the stranded messages.</summary>
    public async Task RestoreAsync(Caller caller, QueueState queue, CancellationToken cancellationToken)
    {
        // An attempt limit without a dead-letter queue can be set only through the HTTP API, and is meant to leave jobs dead.
        if (
            queue.Dead == 0
            || queue.Settings is { DeadLetterQueue: null, Defaults.MaxAttempts: < (int)NewMessage.UnlimitedAttempts }
        )
            return;
        if (_scans.Count > MaxTrackedQueues)
            _scans.Clear();
        long nowMs = requests.UnixMs;
        Scan last = _scans.GetOrAdd(queue.Name, default(Scan));
        if (Math.Abs(nowMs - last.AtMs) < ScanIntervalMs || !_scans.TryUpdate(queue.Name, last with { AtMs = nowMs }, last))
            return;
        var after = new JobListCursor(last.Position, NewestFirst: false);
        if (
            await requests.Services.Lists.ReadAsync(caller, DeadJobsOf(queue), after, JobsPerScan, cancellationToken)
            is not { } page
        )
            return;
        // A retry that is not applied leaves the job dead, so a later scan finds it again.
        List<(JobId Id, long Version)> stranded = StrandedIn(page, queue, nowMs);
        await Task.WhenAll(stranded.Select(job => requests.Services.Jobs.RetryAsync(caller, job.Id, job.Version, key: null)))
            .WaitAsync(cancellationToken);
        _scans[queue.Name] = page.Next is { } next ? new Scan(AtMs: 0, next) : new Scan(nowMs, Position: default);
    }

    private static JobQuery DeadJobsOf(QueueState queue)
    {
        byte[] name = Encoding.ASCII.GetBytes(queue.Name);
        using var filter = new PooledBuffer();
        new JobFilter { Queue = name, States = 1 << (int)JobState.Dead }.Write(new MessagePackWriter(filter));
        return new JobQuery(filter.WrittenSpan.ToArray(), name, JobParts.All & ~JobParts.Payload);
    }

    private static List<(JobId Id, long Version)> StrandedIn(JobPage page, QueueState queue, long nowMs)
    {
        var stranded = new List<(JobId Id, long Version)>();
        foreach ((ShardId shard, ReadOnlyMemory<byte> jobs) in page.Parts)
        {
            var reader = new MessagePackReader(jobs.Span);
            while (JobView.TryRead(ref reader, out JobView job))
            {
                // A job with dependents stays dead, because each retry would revive them too, and one with steps or a held group
                // waits for an operator. Each retry also restarts the retention period, so only the original period can limit
                // how long a poison message is restored.
                if (
                    (job.Reason == JobReason.Attempts || job.Error.SequenceEqual(MessageLifetime.TooManyReceivesError))
                    && job is { DependentCount: 0, IsExternal: false, HoldsGroup: false, ResumeState.IsEmpty: true }
                    && MessageLifetime.Of(job, SystemAttributes.HeadersOf(job.Content))?.HasOutlivedOriginalPeriod(queue, nowMs)
                        == false
                )
                    stranded.Add((new JobId(job.Sequence, shard, job.Slot), job.Version));
            }
        }

        return stranded;
    }

    /// <summary>The time of a queue's last scan, and the position after which the next one starts.</summary>
    private readonly record struct Scan(long AtMs, JobPosition Position);
}
