using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Follow-up jobs, which a worker attaches to an ack, nack or reschedule. They are enqueued atomically with the call, if and only
/// if the call takes effect, and only once however often it is repeated.
/// </summary>
/// <remarks>
/// If a follow-up would be rejected as an enqueue, the call on that lease is rejected as invalid and the lease remains. A full
/// queue does not reject follow-ups.
/// </remarks>
public sealed partial class JobModel
{
    private readonly Dictionary<ulong, ModelMessage> _undelivered = [];

    /// <summary>Whether the shard's cluster version records the parent of a follow-up.</summary>
    public bool HasParents { get; set; }

    public List<ModelMessage> Sent { get; } = [];

    /// <summary>The idempotency keys of the messages received from other shards, with their arrival times.</summary>
    public List<(Int128 Key, long At)> Received { get; } = [];

    /// <summary>Enqueues the follow-up jobs that another shard has sent to this one.</summary>
    public string FollowUps(IReadOnlyList<ModelFollowUp> followUps, ulong owner, (Int128 Key, Int128 Body)? key)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        Subscribe(followUps.Select(one => one.Job));
        foreach (ModelFollowUp followUp in followUps)
            EnqueueOne(Queue(followUp.Queue) ?? AddQueue(followUp.Queue), followUp.Job, owner);
        TrimAfterFinish(); // a new job may have died immediately
        if (key is { } given)
            Received.Add((given.Key, Now));
        Coverage.Add("follow-ups from another shard");
        return Accept(key, "");
    }

    /// <summary>
    /// Checks the follow-up jobs that are to be enqueued when a job finishes. Returns the result code and list position of the
    /// first one that must be rejected, or null if all are accepted.
    /// </summary>
    private (ResultCode Code, int Position)? Refusal(IReadOnlyList<ModelFollowUp> followUps, ModelJob? succeeding)
    {
        for (int i = 0; i < followUps.Count; i++)
        {
            (string name, PlainJob job) = followUps[i];
            if (!IsOwn(name))
                continue;
            if (FirstMissing(job, earlierJobs: 0) is not null)
                return (ResultCode.JobNotFound, i);
            ModelQueue? queue = Queue(name);
            bool isTaken =
                job.Key is not null && followUps.Take(i).Any(earlier => earlier.Queue == name && earlier.Job.Key == job.Key);
            if (isTaken && job.OnConflict == ConflictChoice.Reject)
                return (ResultCode.UniqueConflict, i);
            if (queue is null && _queues.Count >= Settings.MaxQueues)
                return (ResultCode.TooManyQueues, i);
            if (queue is null || job.Key is null || job.OnConflict != ConflictChoice.Reject)
                continue;
            if (Holder(queue, job.Key) is { } holder && holder != succeeding)
                return (ResultCode.UniqueConflict, i);
        }

        return AdmitFollowUps(followUps);
    }

    /// <summary>
    /// Retains the outcomes of the jobs that the follow-up jobs depend on. This must happen before the leased job ends: its
    /// follow-ups are enqueued only afterwards, but their dependencies must already count as having dependents.
    /// </summary>
    private void HoldDependencies(IReadOnlyList<ModelFollowUp> followUps)
    {
        var held = new HashSet<(ShardId, JobId)>();
        foreach ((string name, PlainJob job) in followUps)
        {
            foreach (JobId id in Resolve(job).Where(id => id.Shard == Shard && Find(id.Sequence) is not null))
            {
                if (IsOwn(name))
                    Hold(DependencyOn(id.Sequence), 0);
                else if (held.Add((ShardOf(name), id)))
                    HoldForOtherShard(DependencyOn(id.Sequence));
            }
        }
    }

    /// <summary>
    /// Enqueues follow-ups, sending one message to each other shard involved. Returns their sequence numbers as text.
    /// </summary>
    private string EnqueueFollowUps(IReadOnlyList<ModelFollowUp> followUps, ModelJob parent)
    {
        if (followUps.Count == 0)
            return "";
        Subscribe(followUps.Where(one => IsOwn(one.Queue)).Select(one => one.Job));
        var numbers = new List<string>();
        foreach ((string name, PlainJob job) in followUps)
        {
            PlainJob child = job with { Parent = new JobId(parent.Sequence, Shard, 0) };
            numbers.Add(
                IsOwn(name) ? $"{EnqueueOne(Queue(name) ?? AddQueue(name), child, _caller?.Owner ?? 0).Job.Sequence}" : "-"
            );
        }

        foreach (
            ushort shard in followUps.Where(one => !IsOwn(one.Queue)).Select(one => ShardOf(one.Queue).Value).Distinct().Order()
        )
            Send(new ShardId(shard));

        Coverage.Add("follow-ups");
        return $" then {string.Join(',', numbers)}";
    }

    private void Send(
        ShardId to,
        (ModelJob Job, ModelMove Move)? moved = null,
        (ModelJob Job, ModelDeadLetter Letter)? dead = null,
        string? named = null
    )
    {
        var message = new ModelMessage(++_sequence, Shard, to)
        {
            Moved = moved,
            Dead = dead,
            Named = named,
            Index = Index,
        };
        Sent.Add(message);
        _undelivered.Add(message.Number, message);
    }

    private bool IsOwn(string queue) => Settings.Shards > 0 && ShardOf(queue) == Shard;

    private ShardId ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), Settings.Shards);
}
