using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

internal sealed class LeaseRequests(
    ShardState state,
    StateChanges states,
    QueueLimits limits,
    JobLifecycle lifecycle,
    CurrentJobs current,
    ReadAhead readAhead,
    ViewWriter views
) : JobStorePart(state)
{
    /// <summary>
    /// Once a lease response exceeds this size, buffer space for all remaining jobs is reserved at once, so that the buffer does
    /// not grow repeatedly.
    /// </summary>
    private const int ReserveThresholdBytes = 256 * 1024;

    /// <summary>The estimated size of an encoded job's numeric fields and queue name, used to size the response buffer.</summary>
    private const int JobOverheadBytes = 512;

    /// <summary>
    /// A request ends as many jobs of a running purge or bulk cancel as it asked for, but at least this many. A larger budget
    /// would let workers carry out the operation in large steps that delay other requests.
    /// </summary>
    private const int MinClaimsPerRequest = 32;

    private readonly PrefetchRules _prefetch = new(state);
    private long _leasedBytes; // The total size of the jobs leased by the current entry.

    /// <summary>The leases that the current command was granted.</summary>
    public List<LeaseReference> Granted { get; } = [];

    /// <summary>The slot of the current command's idempotency key, or 0 if it has none.</summary>
    public long Key { get; set; }

    /// <summary>The limit whose home shard must respond before the current command can get its next job, or 0.</summary>
    public long AwaitedLimit { get; private set; }

    public void BeginEntry() => _leasedBytes = 0;

    public void BeginCommand()
    {
        Granted.Clear();
        AwaitedLimit = 0;
    }

    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!LeaseCommand.TryRead(body, out LeaseCommand command))
            return ResultCode.InvalidCommand;
        if (!_state.Gates.HasOrderedBatchSize)
            command.OrderedBatchSize = 0;
        GrantAll(command);
        if (Granted.Count > command.MaxJobs)
            _state.Prefetched.Add(Granted[0].Fence, Granted[command.MaxJobs].Fence, Granted[^1].Fence);
        return Granted.Count == 0 ? ResultCode.Empty : ResultCode.Ok;
    }

    /// <summary>
    /// Leases ready jobs from the requested queues. Only if none is ready does it lease jobs early, namely those that are due
    /// within the request's <c>pullAheadMs</c>.
    /// </summary>
    private void GrantAll(scoped in LeaseCommand command)
    {
        var budget = new LeaseBudget
        {
            Jobs = command.MaxJobs + command.Prefetch,
            Prefetch = command.Prefetch,
            MayPrefetch = command.Prefetch > 0,
            Bytes = command.MaxBytes,
            Promotions = JobLimits.TimersPerEntry,
            Claims = Math.Max(command.MaxJobs, MinClaimsPerRequest),
        };
        states.Limited.Reservations.Released.Clear();
        GrantFromAll(command, ref budget, isAhead: false);
        if (Granted.Count == 0 && command.PullAheadMs > 0)
            GrantFromAll(command, ref budget, isAhead: true);
        else if (command is { OrderedBatchTypes.IsEmpty: false, OrderedBatchSize: 0 } && _state.Gates.HasOrderedBatches)
            GrantSuccessors(command, ref budget);
    }

    /// <summary>Extends the granted jobs to sequences. Each new job is appended, so the groups take turns.</summary>
    private void GrantSuccessors(scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        int heads = Granted.Count;
        for (int i = 0; i < Granted.Count; i++)
            TryGrantSuccessor(Granted[i].Slot, isHead: i < heads, command, ref budget);
    }

    /// <summary>Extends the job that was granted last to a batch.</summary>
    private void FillBatch(scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        int size = 1;
        while (size < command.OrderedBatchSize && TryGrantSuccessor(Granted[^1].Slot, isHead: size == 1, command, ref budget))
            size++;
    }

    private bool TryGrantSuccessor(long lastSlot, bool isHead, scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        if (Granted.Count >= command.MaxJobs || budget.Jobs <= 0)
            return false;
        JobRecord last = _jobs.Load(lastSlot);
        QueueState queue = _queues.At(last.Queue);
        if ((isHead && !states.Sequences.MayBegin(queue, last, command)) || limits.LeasesLeft(queue) <= 0)
            return false;
        if (states.Sequences.SuccessorOf(queue, last) is not (> 0 and long slot))
            return false;
        JobRecord next = _jobs.Load(slot);
        // No ready job outranks the previous job of the batch, so only a lower priority needs the comparison.
        bool mayBeOutranked = command.OrderedBatchSize > 0 && next.Priority < last.Priority;
        if (mayBeOutranked && NextReady(queue, ref budget) is not 0 and long ready && _jobs.Load(ready).Priority > next.Priority)
            return false;
        if (IsExpired(next) || current.IsClaimed(queue, slot, next) || !TryGrant(queue, slot, command, ref budget))
            return false;
        if (isHead)
            queue.Groups.KeepPosition(lastSlot, Groups.FirstTurn, _entry.Now);
        queue.Groups.KeepPosition(slot, turn: next.Previous, sinceMs: next.Next);
        return true;
    }

    private void GrantFromAll(scoped in LeaseCommand command, scoped ref LeaseBudget budget, bool isAhead)
    {
        MessagePackReader names = command.Queues;
        for (int i = 0; i < command.QueueCount && budget.Jobs > 0; i++)
        {
            Invariant.That(names.TryReadString(out ReadOnlySpan<byte> name), "the queue names were already validated");
            if (_queues.Find(name) is not { } queue)
                continue;
            if (isAhead)
                GrantAhead(queue, command, ref budget);
            else
                GrantReady(queue, command, ref budget);
        }
    }

    private void GrantReady(QueueState queue, scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        if (current.IsBehind)
            CatchUp(queue, ref budget);
        if (PermitReservations.MayHaveNominee(queue) && limits.LeasesLeft(queue) > 0)
            states.Limited.Reservations.Nominate(queue);
        int priority = 0;
        while (budget.Jobs > 0 && limits.LeasesLeft(queue) > 0 && NextReady(queue, ref budget) is not 0 and long slot)
        {
            // Claims are not renewed while urgent jobs are ahead, so that happens before the first job of a lower priority.
            int previousPriority = priority;
            priority =
                (queue.HasLimits || queue.Record.ReadyLimited > 0) && !ReservationReplay.IgnoresPriority(_state)
                    ? _jobs.Load(slot).Priority
                    : 0;
            if (priority < previousPriority && PermitReservations.MayHaveNominee(queue))
            {
                states.Limited.Reservations.Nominate(queue);
                continue;
            }

            int earlierGrants = Granted.Count;
            if (!TryGrant(queue, slot, command, ref budget))
                return;
            if (Granted.Count > earlierGrants)
                FillBatch(command, ref budget);
        }
    }

    /// <summary>
    /// Returns the slot of the next ready job to lease, or 0 if there is none. The candidates are the first job whose rate and
    /// concurrency limits are not exhausted, and the first job that has no such limits.
    /// </summary>
    private long NextReady(QueueState queue, scoped ref LeaseBudget budget)
    {
        long reserved = states.Limited.NextReserved(queue);
        if (reserved != 0 && ReservationReplay.IgnoresPriority(_state))
            return reserved;
        long next = queue.NextReady();
        long limited = states.Limited.Next(queue, ref budget.Promotions, budget.Permits);
        if (reserved != 0 && _jobs.Load(reserved).Priority >= LimitedJobs.NextPriority(_state, queue))
            return reserved;
        if (limited + next != 0 && !states.Limited.CheckOrHoldQueue(queue, budget.Permits))
            return reserved;
        if (limited == 0 || next == 0)
            return limited + next;
        return states.Turns.FirstOf(queue, limited, next);
    }

    /// <summary>
    /// Leases scheduled jobs before their due time, if they are due within the request's <c>pullAheadMs</c>. The earliest go
    /// first, regardless of priority. Jobs that are waiting for a retry are never leased early.
    /// </summary>
    private void GrantAhead(QueueState queue, scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        long until = _entry.Now + command.PullAheadMs;
        int ahead = 0;
        List<long?>? passed = null;
        TreeEntry next = default;
        while (budget.Jobs > 0 && limits.LeasesLeft(queue) > 0 && queue.Scheduled.HasDue(until))
        {
            if (ahead-- == 0)
                ahead = readAhead.Grants(queue.Scheduled, until, budget.Jobs) - 1;
            if (
                !states.Groups.TryFirstAhead(queue, until, ref next, ref passed)
                || !TryGrant(queue, next.Value, command, ref budget)
            )
                return;
        }
    }

    /// <summary>
    /// Leases the job in <c>slot</c> to the request, or ends the job if it has expired or a pending purge or bulk cancel covers
    /// it. Returns false if the request can get no more jobs from this queue.
    /// </summary>
    private bool TryGrant(QueueState queue, long slot, scoped in LeaseCommand command, scoped ref LeaseBudget budget)
    {
        JobRecord job = _jobs.Load(slot);
        if (IsExpired(job) || current.IsClaimed(queue, slot, job))
            return TryEnd(queue, slot, ref job, ref budget);
        // A prefetched job would be a batch of its own, and would keep its group from a full one.
        budget.MayPrefetch =
            budget.MayPrefetch && !_prefetch.EndsPrefetch(queue, job) && !states.Sequences.IsFilledByGroup(job, command);
        if (Granted.Count >= command.MaxJobs && !(budget.MayPrefetch && _prefetch.MayWait(queue, job)))
        {
            // Later jobs must not overtake this one, so the request ends here.
            budget.Jobs = 0;
            return false;
        }

        if (states.Limited.Fetches.LacksPermits(queue, job))
        {
            // Only a request without jobs can wait for the permits.
            if (Granted.Count == 0)
                AwaitedLimit = states.Limited.Fetches.Fetch(queue, slot, job, budget.Permits);
            budget.Jobs = 0;
            return false;
        }

        if (!TryCharge(job, ref budget))
            return false;
        long leaseMs = command.LeaseMs ?? queue.Settings.Defaults.LeaseMs ?? _state.Settings.DefaultLeaseMs;
        lifecycle.Grant(queue, slot, ref job, leaseMs, command.Worker, Key);
        Granted.Add(new LeaseReference(slot, job.Sequence, job.Fence));
        return true;
    }

    /// <summary>
    /// Returns whether the job has passed its expiry time without being leased. This can happen before the timer that expires the
    /// job has fired.
    /// </summary>
    private bool IsExpired(in JobRecord job) => job.Has(JobFlags.Expires) && job.Time <= _entry.Now;

    /// <summary>
    /// Ends a job instead of leasing it, because the job has expired or because a running purge or bulk cancel covers it but has
    /// not reached it yet. Returns false if the lease request has used up its budget for such work.
    /// </summary>
    private bool TryEnd(QueueState queue, long slot, ref JobRecord job, scoped ref LeaseBudget budget)
    {
        bool isClaimed = current.IsClaimed(queue, slot, job);
        ref int left = ref isClaimed ? ref budget.Claims : ref budget.Promotions;
        if (left == 0 || _entry.Work.IsCommandSpent)
            return false;
        left--;
        if (isClaimed)
            current.TrySettleClaims(queue, slot, ref job);
        else
            lifecycle.ExpireJob(queue, slot, ref job);
        lifecycle.TrimAfterFinish();
        return true;
    }

    /// <summary>
    /// Makes the queue's overdue jobs ready, earliest first, up to a limit per lease request. This is needed because each log
    /// entry fires only a limited number of timers, and may not have reached these jobs.
    /// </summary>
    private void CatchUp(QueueState queue, scoped ref LeaseBudget budget)
    {
        while (budget.Promotions > 0 && current.TryPromoteEarliest(queue))
            budget.Promotions--;
    }

    /// <summary>
    /// Charges a job to the byte budgets of the request and of the log entry, and returns false, ending the request, if it does
    /// not fit. A request's first job may exceed the request's budget. The entry has a budget because all its results are in
    /// memory together; a request that gets nothing for that reason waits for the next entry.
    /// </summary>
    private bool TryCharge(in JobRecord job, scoped ref LeaseBudget budget)
    {
        long bytes = ContentBytes(job) + views.Dependencies.ResultBytes(job);
        if (
            (Granted.Count > 0 && (bytes > budget.Bytes || _entry.Work.IsCommandSpent))
            || (_leasedBytes > 0 && _leasedBytes + bytes > JobLimits.LeasedBytesPerEntry)
        )
        {
            // This job exceeds the remaining size budget. Grant no more jobs, so that smaller jobs in the request's other queues
            // do not overtake it.
            budget.Jobs = 0;
            return false;
        }

        _leasedBytes += bytes;
        budget.Bytes -= bytes;
        budget.Jobs--;
        return true;
    }

    private long ContentBytes(in JobRecord job) =>
        (long)job.Payload.Length + job.Rare.Length + job.Run.Length + _jobs.Run.BlobsOf(job.Run).ResumeState.Length;

    public void WriteGrants(ulong requestNumber)
    {
        int start = _entry.Reply.Length;
        if (
            TryWriteGrants(requestNumber, JobParts.All)
            && (
                _entry.Reply.Length < ApplyOutput.OwnArrayBytes
                || _entry.Output.TryReserveGrant(requestNumber, _entry.Reply.Length)
            )
        )
            return;
        _entry.Reply.Truncate(start);
        TryWriteGrants(requestNumber, JobParts.None);
    }

    /// <summary>Returns false before it reads large payloads or states for which the request has no memory.</summary>
    private bool TryWriteGrants(ulong requestNumber, JobParts parts)
    {
        var writer = new MessagePackWriter(_entry.Reply);
        writer.WriteRowsStart(Granted.Count);
        bool isReserved = parts == JobParts.None;
        for (int i = 0; i < Granted.Count; i++)
        {
            LeaseReference grant = Granted[i];
            JobRecord job = _jobs.Load(grant.Slot);
            if (!isReserved && _entry.Reply.Length + ContentBytes(job) > ReserveThresholdBytes)
            {
                int bytes = MaxRenderedBytesFrom(i);
                if (!_entry.Output.TryReserveGrant(requestNumber, _entry.Reply.Length + bytes))
                    return false;
                _entry.Reply.Reserve(bytes);
                isReserved = true;
            }

            RecordWriter record = writer.WriteRecordHeader(GrantView.RequiredFields);
            views.WriteJob(writer, grant.Slot, job, parts);
            writer.WriteUInt64(job.Fence);
            writer.WriteInt64(job.Time);
            writer.WriteInt64(job.Time - _entry.Now);
            long? timeoutMs = _jobs.Rare(job).TimeoutMs;
            if (record.BeginOptional(timeoutMs is not null))
                writer.WriteInt64OrNil(timeoutMs);
            if (record.BeginOptional(_state.Gates.HasOrderedBatches && BlocksOthers(job)))
                writer.WriteBool(true);
        }

        return true;
    }

    /// <inheritdoc cref="GrantView.BlocksOthers"/>
    private bool BlocksOthers(in JobRecord job)
    {
        QueueState queue = _queues.At(job.Queue);
        if (job.Has(JobFlags.Grouped) && queue.Groups.FirstWaiting(states.Groups.GroupOf(job)) != 0)
            return true;
        return queue.Count(JobState.Ready) > 0
            && (
                QueueLimits.SlotsLeft(queue) <= 0
                || ((job.IsLimited || queue.HasLimits) && !states.Limited.HasCapacity(job, starts: false))
            );
    }

    /// <summary>
    /// Returns an upper bound on the encoded size of the leased jobs in the response, from index <paramref name="first"/> onward.
    /// </summary>
    private int MaxRenderedBytesFrom(int first)
    {
        long bytes = 0;
        for (int i = first; i < Granted.Count; i++)
        {
            JobRecord job = _jobs.Load(Granted[i].Slot);
            bytes += ContentBytes(job) + JobOverheadBytes;
        }

        return (int)Math.Min(bytes, _entry.Reply.MaxBytes - _entry.Reply.Length);
    }

    /// <summary>
    /// For a retried lease request, adds to <c>Granted</c> those leases of the original request that are still active, and
    /// returns whether there are any. The response shows the leased jobs in their current state.
    /// </summary>
    public bool HasActiveGrants(in IdempotencyRecord record)
    {
        foreach (LeaseReference grant in MemoryMarshal.Cast<byte, LeaseReference>(_idempotency.ReadResult(record)))
        {
            if (!current.TryTouch(grant.Slot, grant.Sequence, out JobRecord job, out _))
                continue;
            if (job.State == JobState.Leased && job.Fence == grant.Fence)
                Granted.Add(grant);
        }

        return Granted.Count > 0;
    }

    /// <summary>Records that a retried request receives the leases in <c>Granted</c>.</summary>
    public void MarkReplayed()
    {
        foreach (LeaseReference grant in Granted)
            _jobs.Save(grant.Slot, _jobs.Load(grant.Slot) with { WasLeaseReplayed = true });
    }

    private struct LeaseBudget
    {
        public int Jobs; // Includes the jobs to prefetch.
        public int Prefetch;
        public long Bytes;
        public int Promotions;
        public int Claims;
        public bool MayPrefetch;

        /// <summary>How many permits the request could use. Prefetched jobs use none.</summary>
        public readonly int Permits => Math.Max(1, Jobs - Prefetch);
    }
}
