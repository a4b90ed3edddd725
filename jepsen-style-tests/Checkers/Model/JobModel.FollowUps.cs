using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Follow-up jobs, which a worker attaches to an ack, nack, release or reschedule. They are enqueued atomically with the call, if
/// and only if the call takes effect, and only once however often it is repeated.
/// </summary>
/// <remarks>
/// If a follow-up would be rejected as an enqueue, the call on that lease is rejected as invalid and the lease remains. A full
/// queue does not reject follow-ups.
/// </remarks>
public sealed partial class JobModel
{
    private readonly Dictionary<ulong, ModelMessage> _undelivered = [];

    // The jobs that are held for the current call's messages. Each shard subscribes to a job once, which ends one hold.
    private readonly HashSet<(ShardId Subscriber, ulong Sequence)> _heldForMessages = [];

    public List<ModelMessage> Sent { get; } = [];

    /// <summary>The idempotency keys of the messages received from other shards, with their arrival times.</summary>
    public List<(Int128 Key, long At)> Received { get; } = [];

    /// <summary>Enqueues the follow-up jobs that another shard has sent to this one.</summary>
    public string FollowUps(IReadOnlyList<ModelFollowUp> followUps, ulong owner, (Int128 Key, Int128 Body)? key)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        BeginList(followUps.SelectMany(one => one.Job.DependsOn));
        Subscribe(followUps.SelectMany(one => one.Job.DependsOn));
        foreach (ModelFollowUp followUp in followUps)
            _earlier.Add(EnqueueOne(Queue(followUp.Queue) ?? AddQueue(followUp.Queue), followUp.Job, owner).Job);
        if (_referenced.Count > 0)
            Coverage.Add("references between follow-ups from another shard");
        EndList();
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
    private (ResultCode Code, int Position)? Rejection(
        IReadOnlyList<ModelFollowUp> followUps,
        ModelJob? succeeding,
        bool isCancelled
    )
    {
        if (FirstUnresolvable(followUps) is { } unresolvable)
            return (ResultCode.ReferencesOtherShard, unresolvable);
        for (int i = 0; i < followUps.Count; i++)
        {
            (string name, PlainJob job) = followUps[i];
            if (!IsOwn(name))
                continue;
            if (FirstMissing(job, earlierJobs: i) is not null)
                return (ResultCode.JobNotFound, i);
            if (isCancelled)
                continue;
            ModelQueue? queue = Queue(name);
            bool isTaken =
                job.Key is not null && followUps.Take(i).Any(earlier => earlier.Queue == name && earlier.Job.Key == job.Key);
            if (isTaken && job.OnConflict == ConflictChoice.Reject)
                return (ResultCode.UniqueConflict, i);
            if (queue is null || job.Key is null || job.OnConflict != ConflictChoice.Reject)
                continue;
            if (Holder(queue, new(job.Key)) is { } holder && holder != succeeding)
                return (ResultCode.UniqueConflict, i);
        }

        List<ModelFollowUp?> own = [.. followUps.Select(one => IsOwn(one.Queue) && !isCancelled ? one : null)];
        foreach ((int position, _) in Replacements(succeeding).Conflicts(own, followUps.SelectMany(one => one.Job.DependsOn)))
            return (ResultCode.UniqueConflict, position);
        return AdmitFollowUps(followUps);
    }

    private ModelReplacements Replacements(ModelJob? freed) =>
        new(
            Shard,
            one => KeyOf(Queue(one.Queue), one.Job),
            (name, key) => Queue(name) is { } queue && Holder(queue, key) is { } holder && holder != freed ? holder : null,
            Lines
        );

    /// <summary>
    /// Returns the position of the first follow-up whose shard cannot learn the id of a follow-up that it refers to, or null. A
    /// shard knows the ids that it assigns itself, and those that this shard assigns before it sends the message.
    /// </summary>
    private int? FirstUnresolvable(IReadOnlyList<ModelFollowUp> followUps)
    {
        foreach ((int position, (string queue, PlainJob job)) in followUps.Index())
        {
            IEnumerable<string> referenced = job
                .DependsOn.Where(one => one.Slot == 0)
                .Select(one => followUps[one.EarlierJob].Queue);
            if (referenced.Any(other => !IsOwn(other) && ShardOf(other) != ShardOf(queue)))
                return position;
        }

        return null;
    }

    /// <summary>
    /// Retains the outcomes of the existing jobs that a call names as dependencies. This must happen before the leased job ends:
    /// its follow-ups are enqueued only afterwards, but their dependencies must already count as having dependents.
    /// </summary>
    private void HoldDependencies(ModelItem item)
    {
        _heldForMessages.Clear();
        foreach ((string name, PlainJob job) in item.FollowUps)
            HoldExisting(job.DependsOn, IsOwn(name) ? Shard : ShardOf(name));
        HoldExisting(item.DependsOn, Shard);
    }

    private void HoldExisting(IEnumerable<Dependency> dependsOn, ShardId subscriber)
    {
        foreach (Dependency one in dependsOn.Where(one => one.Slot != 0 && IsOwn(one) && Find(one.Sequence) is not null))
            HoldFor(subscriber, one.Sequence);
    }

    private void HoldFor(ShardId subscriber, ulong sequence)
    {
        if (subscriber == Shard)
            Hold(DependencyOn(sequence), 0);
        else if (_heldForMessages.Add((subscriber, sequence)))
            HoldForOtherShard(DependencyOn(sequence));
    }

    /// <summary>
    /// Enqueues a call's follow-ups, sending one message to each other shard involved. Returns their sequence numbers as text,
    /// and the ids of the jobs for which a release waits.
    /// </summary>
    private (string Text, List<JobId> Awaited) EnqueueFollowUps(ModelItem item, ModelJob parent)
    {
        IReadOnlyList<ModelFollowUp> followUps = item.FollowUps;
        if (followUps.Count == 0 && item.DependsOn.Count == 0)
            return ("", []);
        long revision = parent.Revision;
        BeginList(followUps.SelectMany(one => one.Job.DependsOn).Concat(item.DependsOn));
        Subscribe(followUps.Where(one => IsOwn(one.Queue)).SelectMany(one => one.Job.DependsOn).Concat(item.DependsOn));
        foreach ((string name, PlainJob job) in followUps)
        {
            PlainJob child = (parent.CancelRequested ? job.StoreAs(JobState.Cancelled) : job) with
            {
                Parent = new JobId(parent.Sequence, Shard, 0),
                ParentRevision = job.IsExternal ? revision : 0,
            };
            _earlier.Add(IsOwn(name) ? EnqueueOne(Queue(name) ?? AddQueue(name), child, _caller?.Owner ?? 0).Job : null);
            if (IsOwn(name) && job.DependsOn.Any(one => one.Slot == 0))
                Coverage.Add("references between follow-ups");
        }

        foreach (
            ushort shard in followUps.Where(one => !IsOwn(one.Queue)).Select(one => ShardOf(one.Queue).Value).Distinct().Order()
        )
            SendFollowUps(followUps, new ShardId(shard));

        string numbers = string.Join(',', _earlier.Select(job => job is null ? "-" : $"{job.Sequence}"));
        List<JobId> awaited = Resolve(item.DependsOn);
        EndList();
        if (followUps.Count == 0)
            return ("", awaited);
        Coverage.Add("follow-ups");
        return ($" then {numbers}", awaited);
    }

    private void SendFollowUps(IReadOnlyList<ModelFollowUp> followUps, ShardId to)
    {
        List<int> positions = [.. Enumerable.Range(0, followUps.Count).Where(i => ShardOf(followUps[i].Queue) == to)];
        Send(to, dependencies: [.. positions.Select(i => followUps[i].Job.DependsOn.Select(Translate).ToList())]);

        Dependency Translate(Dependency one)
        {
            if (one.Slot != 0)
                return one;
            if (_earlier[one.EarlierJob] is not { } local)
                return new Dependency { EarlierJob = positions.IndexOf(one.EarlierJob) };
            HoldFor(to, local.Sequence);
            Coverage.Add("references from a follow-up for another shard");
            return new Dependency
            {
                Sequence = local.Sequence,
                Slot = 1,
                Shard = Shard.Value,
            };
        }
    }

    private void Send(
        ShardId to,
        (ModelJob Job, ModelMove Move)? moved = null,
        (ModelJob Job, ModelDeadLetter Letter)? dead = null,
        string? named = null,
        IReadOnlyList<IReadOnlyList<Dependency>>? dependencies = null
    )
    {
        var message = new ModelMessage(++_sequence, Shard, to)
        {
            Moved = moved,
            Dead = dead,
            Named = named,
            DependenciesOfFollowUps = dependencies,
            Index = Index,
        };
        Sent.Add(message);
        _undelivered.Add(message.Number, message);
    }

    private bool IsOwn(string queue) => Settings.Shards > 0 && ShardOf(queue) == Shard;

    private ShardId ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), Settings.Shards);
}
