using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The queries about named limits that waiting lease requests need. Queue names are UTF-8, and an unknown queue yields false.
/// </summary>
public sealed class PermitQueries
{
    private readonly ShardState _state;
    private readonly StateChanges _states;
    private readonly QueueLimits _limits;

    internal PermitQueries(ShardState state, StateChanges states, QueueLimits limits) =>
        (_state, _states, _limits) = (state, states, limits);

    /// <inheritdoc cref="PermitLoans.MaxResponseMs"/>
    public long MaxResponseMs => _state.LimitUses.Loans.MaxResponseMs;

    /// <summary>
    /// Returns whether the queue may have a ready job that needs permits from several named limits. The check is cheap and may
    /// return false positives.
    /// </summary>
    public bool MayReservePermits(ReadOnlySpan<byte> queueName) =>
        _state.Queues.Find(queueName) is { } queue && PermitReservations.MayHaveNominee(queue);

    /// <summary>
    /// Returns whether a lease command must be proposed at <paramref name="nowMs"/> (Unix ms), even if no job can be leased. A
    /// job that needs permits from several limits may reserve them as they become free, but that right expires unless lease
    /// commands keep renewing it.
    /// </summary>
    public bool IsReservationRenewalDue(ReadOnlySpan<byte> queueName, long nowMs) =>
        _state.Queues.Find(queueName) is { } queue
        && _states.Limited.Reservations.IsRenewalDue(queue, nowMs)
        && _limits.LeasesLeft(queue) > 0;

    /// <inheritdoc cref="LimitedJobs.AwaitedLimit"/>
    public long AwaitedLimit(ReadOnlySpan<byte> queueName, long nowMs) =>
        _state.Settings.Shards > 1 && _state.Queues.Find(queueName) is { } queue ? _states.Limited.AwaitedLimit(queue, nowMs) : 0;

    /// <summary>Returns whether the limit's home shard is about to respond to a request for permits.</summary>
    public bool AwaitsResponse(long limit, long nowMs) => _state.LimitUses.Loans.AwaitsResponse(limit, nowMs);

    public bool IsInUse(long limit) => _state.LimitUses.TryFind(limit, out _);

    public bool IsBorrowed(long limit) =>
        _state.LimitUses.NameOf(limit) is { } name && _state.LimitUses.Loans.HasRemoteHome(name);

    /// <summary>Returns whether jobs of the queue are waiting for the limit.</summary>
    public bool IsHeld(ReadOnlySpan<byte> queueName, long limit) =>
        _state.Queues.Find(queueName) is { } queue
        && (queue.Limited.QueueHeldBy == limit || queue.Limited.TryFirstHeld(limit, out _));

    /// <summary>Returns the first limits for which jobs of the queue are waiting, with the queue's number in events.</summary>
    public IEnumerable<(long Limit, long Party)> HoldsOf(ReadOnlySpan<byte> queueName) =>
        _state.Queues.Find(queueName) is { } queue && (queue.HasLimits || queue.Record.ReadyLimited > 0) ? HoldsOf(queue) : [];

    private IEnumerable<(long Limit, long Party)> HoldsOf(QueueState queue) =>
        from limit in queue
            .Limited.HoldingLimits()
            .Take(LimitedJobs.MaxLimitsExamined)
            .Prepend(queue.Limited.QueueHeldBy)
            .Append(LastLimitOfOvertaken(queue))
        where limit != 0
        select (limit, (long)queue.Page.Value);

    /// <summary>Returns whether the queue may start jobs, and has ready ones that need a limit that is in use.</summary>
    public bool Needs(ReadOnlySpan<byte> queueName, long limit) =>
        _state.Queues.Find(queueName) is { } queue
        && _limits.LeasesLeft(queue) > 0
        && IsInUse(limit)
        && (IsQueueWide(queue, limit) ? queue.Count(JobState.Ready) : queue.Limited.Counts.Ready(limit)) > 0;

    /// <summary>Returns whether the limit is exhausted, and the queue's next lease would use a permit if it had one.</summary>
    public bool WaitsOnlyFor(ReadOnlySpan<byte> queueName, long limit)
    {
        if (!Needs(queueName, limit))
            return false;
        QueueState queue = _state.Queues.Find(queueName)!;
        // An overtaken job is not the queue's next job, so the search below would miss it.
        if (LastLimitOfOvertaken(queue) == limit)
            return true;
        // Find the job that a lease would select if the limit had a permit. The candidates are the first limited job that is not
        // held, the first one that this limit holds, and the first job without limits of its own. Slot 0 means none.
        bool hasFirst = queue.Limited.TryFirstOpen(out TreeEntry first);
        if (queue.Limited.TryFirstHeld(limit, out TreeEntry held) && (!hasFirst || held.Minor < first.Minor))
            (hasFirst, first) = (true, held);
        long next = queue.NextReady();
        if (hasFirst)
            next = next == 0 ? first.Value : _states.Turns.FirstOf(queue, first.Value, next);
        return next != 0 && LacksOnly(queue, _state.Jobs.Load(next), limit);
    }

    /// <summary>
    /// Creates the command that reserves a permit of a limit that is in use. It lasts longer if commits are slow.
    /// </summary>
    public ReserveTurnCommand TurnFor(byte[] queueName, long limit, long durationMs) =>
        new(_state.LimitUses.NameOf(limit)!, queueName, durationMs + _state.LeaseDelayMs);

    /// <summary>
    /// Returns false if the limit's permit is reserved against this queue for a job that still lacks another. The queue's turn
    /// would then only block the jobs that outrank that reservation.
    /// </summary>
    public bool CanUseTurn(ReadOnlySpan<byte> queueName, long limit)
    {
        if (_state.LimitUses.NameOf(limit) is not { } name || _state.Queues.Find(queueName) is not { } queue)
            return true;
        PermitClaim claim = _state.LimitUses.ClaimOn(name, _state.Now);
        int priority = IsQueueWide(queue, limit)
            ? LimitedJobs.NextPriority(_state, queue)
            : LimitedJobs.HeldPriority(queue, limit);
        // The turn is harmless if no priority could outrank the claim, and useful if this queue's job does. Otherwise, the
        // claimant must lack nothing else, so that it starts soon and the turn follows.
        return !_state.LimitUses.Outranks(JobLimits.MaxPriority, claim)
            || _state.LimitUses.Outranks(priority, claim)
            || LackedBy(claim.Slot).TrueForAll(lacked => lacked == limit);
    }

    /// <summary>
    /// Returns the only limit that the queue's overtaken job still lacks, or 0. That job needs a turn, because other queues'
    /// urgent jobs can keep using its reserved permit.
    /// </summary>
    private long LastLimitOfOvertaken(QueueState queue) =>
        !ReservationReplay.IgnoresPriority(_state)
        && PermitReservations.OvertakenJob(queue) is not 0 and long slot
        && LackedBy(slot) is [long limit]
            ? limit
            : 0;

    private List<long> LackedBy(long slot)
    {
        JobRecord job = _state.Jobs.Load(slot);
        List<long> lacked = [];
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (Overtaking.Lacks(_state, job, names.Current))
                lacked.Add(_state.NumberOf(names.Current));
        }

        return lacked;
    }

    private bool IsQueueWide(QueueState queue, long limit) =>
        queue.HasLimits && LimitNames.Contains(queue.Settings.Defaults.Limits, _state.LimitUses.NameOf(limit));

    private bool LacksOnly(QueueState queue, in JobRecord job, long limit)
    {
        bool lacks = false;
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (!_states.Limited.Fetches.IsExhausted(queue, names.Current, PermitRequester.Of(job)))
                continue;
            // A turn would be wasted on a job that another limit blocks, and a concurrency of 0 never frees a permit.
            if (_state.NumberOf(names.Current) != limit || _state.Limits.For(names.Current)!.Concurrency == 0)
                return false;
            lacks = true;
        }

        return lacks;
    }

    /// <summary>Returns whether a command of outcomes names a job that holds a permit for which other jobs compete.</summary>
    public bool FreesContendedPermit(ReadOnlySpan<byte> body)
    {
        _state.Pages.BeginStep();
        if (_state.LimitUses.IsEmpty || !LeaseVerbCommand.TryReadStart(body, out LeaseVerbCommand command))
            return false;
        MessagePackReader items = command.Items;
        for (int i = 0; i < command.Count; i++)
        {
            if (
                !items.TryReadRecordHeader(LeaseReference.FieldCount, out int rest)
                || !LeaseReference.TryRead(ref items, out LeaseReference lease)
                || !items.TryEndRecord(rest)
            )
                return false;
            // A late or repeated outcome frees nothing, because its job has already returned its permits.
            if (!_state.Jobs.TryLoad(lease.Slot, lease.Sequence, out JobRecord job) || job.State != JobState.Leased)
                continue;
            for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
            {
                if (_state.LimitUses.IsContended(names.Current, job.Queue))
                    return true;
            }
        }

        return false;
    }
}
