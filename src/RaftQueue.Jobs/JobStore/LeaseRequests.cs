using System.Runtime.InteropServices;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Lease requests.</summary>
internal sealed class LeaseRequests(ShardState state, StateChanges states, QueueLimits limits, JobLifecycle lifecycle, CurrentJobs current, ReadAhead readAhead, ViewWriter views)
    : JobStorePart(state)
{
    /// <summary>Where grants come to more than this, room for all of them is made at once.</summary>
    private const int ReservingBytes = 256 * 1024;

    /// <summary>Of a rendered job: its numbers and the name of its queue.</summary>
    private const int BytesBesideBlobs = 512;

    private long _leasedBytes; // by the entry under way

    /// <summary>Of the command under way.</summary>
    public List<LeaseReference> Granted { get; } = [];

    /// <summary>The slot of the idempotency key of the command under way, 0 for none.</summary>
    public long Key { get; set; }

    public void BeginEntry() => _leasedBytes = 0;

    public void BeginCommand() => Granted.Clear();

    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!LeaseCommand.TryRead(body, out LeaseCommand command)) return ResultCode.InvalidCommand;
        GrantAll(command);
        return Granted.Count == 0 ? ResultCode.Empty : ResultCode.Ok;
    }

    /// <summary>What is ready, and only where nothing is, what is due soon.</summary>
    private void GrantAll(scoped in LeaseCommand command)
    {
        var room = new LeaseRoom { Jobs = command.MaxJobs, Bytes = command.MaxBytes, Promotions = JobLimits.TimersPerEntry };
        states.Limited.Reservations.Released.Clear();
        GrantFromAll(command, ref room, isAhead: false);
        if (Granted.Count == 0 && command.PullAheadMs > 0) GrantFromAll(command, ref room, isAhead: true);
    }

    private void GrantFromAll(scoped in LeaseCommand command, scoped ref LeaseRoom room, bool isAhead)
    {
        MessagePackReader names = command.Queues;
        for (int i = 0; i < command.QueueCount && room.Jobs > 0; i++)
        {
            Invariant.That(names.TryReadString(out ReadOnlySpan<byte> name), "the names were read once already");
            if (_queues.Find(name) is not { } queue) continue;
            if (isAhead) GrantAhead(queue, command, ref room);
            else GrantReady(queue, command, ref room);
        }
    }

    private void GrantReady(QueueState queue, scoped in LeaseCommand command, scoped ref LeaseRoom room)
    {
        if (current.IsBehind) CatchUp(queue, ref room);
        if (PermitReservations.MayHaveNominee(queue) && limits.LeasesLeft(queue) > 0) states.Limited.Reservations.Nominate(queue);
        while (room.Jobs > 0 && limits.LeasesLeft(queue) > 0 && NextReady(queue, ref room) is not 0 and long slot)
        {
            if (!TryGrant(queue, slot, command, ref room)) return;
        }
    }

    /// <summary>The slot of the ready job that is delivered next, 0 when there is none: of those with limits the first that may start, or one without.</summary>
    private long NextReady(QueueState queue, scoped ref LeaseRoom room)
    {
        if (states.Limited.NextReserved(queue) is not 0 and long reserved) return reserved;
        long next = queue.NextReady();
        long limited = states.Limited.Next(queue, ref room.Promotions, room.Jobs);
        if (limited + next != 0 && !states.Limited.QueueWide.CheckOrHold(queue, room.Jobs)) return 0;
        if (limited == 0 || next == 0) return limited + next;
        return PlaceOf(_jobs.Load(limited)).CompareTo(PlaceOf(_jobs.Load(next))) < 0 ? limited : next;
    }

    private static (int Priority, bool IsNew, long RunAt, ulong Sequence) PlaceOf(in JobRecord job) =>
        (-job.Priority, !job.Has(JobFlags.Returned), job.RunAt, job.Sequence);

    /// <summary>The earliest scheduled within the horizon, whatever their priority; never a retry.</summary>
    private void GrantAhead(QueueState queue, scoped in LeaseCommand command, scoped ref LeaseRoom room)
    {
        long until = _entry.Now + command.PullAheadMs;
        int ahead = 0;
        List<long?>? passed = null;
        TreeEntry next = default;
        while (room.Jobs > 0 && limits.LeasesLeft(queue) > 0 && queue.Scheduled.HasDue(until))
        {
            if (ahead-- == 0) ahead = readAhead.Grants(queue.Scheduled, until, room.Jobs) - 1;
            if (!states.Groups.TryFirstAhead(queue, until, ref next, ref passed) || !TryGrant(queue, next.Value, command, ref room)) return;
        }
    }

    /// <summary>Grants the job that is next, or ends it if its time is over. False when the request gets no more of this queue.</summary>
    private bool TryGrant(QueueState queue, long slot, scoped in LeaseCommand command, scoped ref LeaseRoom room)
    {
        JobRecord job = _jobs.Load(slot);
        if (IsTooOld(job) || current.IsClaimed(queue, slot, job)) return TryEnd(queue, slot, ref job, ref room);
        if (!Fits(job, ref room)) return false;
        long leaseMs = command.LeaseMs ?? queue.Settings.Defaults.LeaseMs ?? _state.Settings.DefaultLeaseMs;
        lifecycle.Grant(queue, slot, ref job, leaseMs, command.Worker, Key);
        Granted.Add(new LeaseReference(slot, job.Sequence, job.Fence));
        return true;
    }

    /// <summary>Not leased in time, and its timer did not get to it.</summary>
    private bool IsTooOld(in JobRecord job) => job.Has(JobFlags.Expires) && job.Time <= _entry.Now;

    /// <summary>False when the request has carried out all that it may.</summary>
    private bool TryEnd(QueueState queue, long slot, ref JobRecord job, scoped ref LeaseRoom room)
    {
        if (room.Promotions == 0) return false;
        room.Promotions--;
        if (current.IsClaimed(queue, slot, job)) current.TrySettleClaims(queue, slot, ref job);
        else lifecycle.Kill(queue, slot, ref job);
        lifecycle.TrimAfterFinish();
        return true;
    }

    /// <summary>Makes ready what the entry's timers did not get to: up to a bound, in the order of becoming due.</summary>
    private void CatchUp(QueueState queue, scoped ref LeaseRoom room)
    {
        while (room.Promotions > 0)
        {
            bool scheduled = queue.Scheduled.Entries.TryFirst(out TreeEntry first) && first.Time <= _entry.Now;
            bool retry = queue.Retries.Entries.TryFirst(out TreeEntry second) && second.Time <= _entry.Now;
            if (!scheduled && !retry) return;
            bool takeRetry = !scheduled || (retry && (second.Time, second.Sequence).CompareTo((first.Time, first.Sequence)) < 0);
            current.Promote(queue, takeRetry ? queue.Retries : queue.Scheduled);
            room.Promotions--;
        }
    }

    /// <summary>
    /// Takes the job's room. The first job always fits; what does not ends the request. An entry as a whole has a bound as well,
    /// because its results are held in memory together: a request that gets nothing for that waits for the next one.
    /// </summary>
    private bool Fits(in JobRecord job, scoped ref LeaseRoom room)
    {
        long bytes = job.Payload.Length + (long)job.Rare.Length + job.Run.Length + views.Dependencies.ResultBytes(job);
        if ((Granted.Count > 0 && bytes > room.Bytes) || (_leasedBytes > 0 && _leasedBytes + bytes > JobLimits.LeasedBytesPerEntry))
        {
            // Smaller jobs of later queues do not overtake it.
            room.Jobs = 0;
            return false;
        }

        _leasedBytes += bytes;
        room.Bytes -= bytes;
        room.Jobs--;
        return true;
    }

    public void WriteGrants()
    {
        var writer = new MessagePackWriter(_entry.Reply);
        writer.WriteArrayHeader(Granted.Count);
        bool isReserved = false;
        for (int i = 0; i < Granted.Count; i++)
        {
            LeaseReference grant = Granted[i];
            JobRecord job = _jobs.Load(grant.Slot);
            if (!isReserved && _entry.Reply.Length + job.Payload.Length > ReservingBytes)
            {
                _entry.Reply.Reserve(MostBytesOfGrantsFrom(i));
                isReserved = true;
            }

            writer.WriteArrayHeader(GrantView.FieldCount);
            views.WriteJob(writer, grant.Slot, job, JobParts.All);
            writer.WriteUInt64(job.Fence);
            writer.WriteInt64(job.Time);
            writer.WriteInt64(job.Time - _entry.Now);
        }
    }

    /// <summary>Of the grants from <paramref name="first"/> on, as they are rendered.</summary>
    private int MostBytesOfGrantsFrom(int first)
    {
        long bytes = 0;
        for (int i = first; i < Granted.Count; i++)
        {
            JobRecord job = _jobs.Load(Granted[i].Slot);
            bytes += job.Payload.Length + job.Rare.Length + job.Run.Length + BytesBesideBlobs;
        }

        return (int)Math.Min(bytes, _entry.Reply.MaxBytes - _entry.Reply.Length);
    }

    /// <summary>Finds those that live of the grants that a key's first request got. They are shown as they are now.</summary>
    public bool HasLivingGrants(in IdempotencyRecord record)
    {
        foreach (LeaseReference grant in MemoryMarshal.Cast<byte, LeaseReference>(_idempotency.ReadResult(record)))
        {
            if (!current.TryTouch(grant.Slot, grant.Sequence, out JobRecord job, out _)) continue;
            if (job.State == JobState.Leased && job.Fence == grant.Fence) Granted.Add(grant);
        }

        return Granted.Count > 0;
    }

    /// <summary>What a lease request may still take.</summary>
    private struct LeaseRoom
    {
        public int Jobs;
        public long Bytes;
        public int Promotions;
    }
}
