using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Claims on the names of schedules and limits, and the changes that a shard passes on to others.</summary>
public sealed partial class JobModel
{
    private readonly Dictionary<int, (long Ballot, ulong LastMessage)> _nameClaims = [];

    public bool HasNameClaims => _nameClaims.Count > 0;

    public string ClaimName(NameClaim claim)
    {
        Last = new ModelEffect();
        (long ballot, ulong lastMessage) = _nameClaims.GetValueOrDefault(claim.Bucket);
        if (claim.Ballot <= ballot || _undelivered.Keys.Any(number => number <= lastMessage))
            return Head(ResultCode.WrongState);
        _nameClaims[claim.Bucket] = (claim.Ballot, lastMessage);
        return Head(ResultCode.Ok);
    }

    /// <summary>Returns the response to a command whose claim has been superseded, or null if the command may run.</summary>
    public string? RejectSuperseded(NameClaim claim)
    {
        if (claim.IsNone || _nameClaims.GetValueOrDefault(claim.Bucket).Ballot == claim.Ballot)
            return null;
        Last = new ModelEffect();
        return Head(ResultCode.WrongState);
    }

    public string LimitChanged(string name, Limit? limit)
    {
        Last = new ModelEffect();
        Limits.Set(name, limit);
        return Accept(null, "");
    }

    /// <summary>Inserts a schedule from another shard, which gets a new number and keeps its tag.</summary>
    public string MovedSchedule(ModelSchedule schedule)
    {
        ArgumentNullException.ThrowIfNull(schedule);
        Last = new ModelEffect();
        RemoveSchedule(schedule.Name);
        schedule.Number = ++_sequence;
        if (schedule.Tag == 0 || !Gates.HasScheduleConditions)
            schedule.Tag = WriteCondition.TagOf(Shard, schedule.Number);
        else
            Coverage.Add("schedules that arrived with a tag");
        _schedules.Add(schedule.Name, schedule);
        if (Queue(schedule.Spec.Queue) is null && HasRoomForQueue)
            AddQueue(schedule.Spec.Queue);
        UpdateTimer(schedule);
        return Accept(null, "");
    }

    private void PassOn(NameClaim claim, ShardId to)
    {
        Send(to);
        _nameClaims[claim.Bucket] = (claim.Ballot, _sequence);
    }

    private void PassOnLimit(NameClaim claim)
    {
        for (ushort shard = 0; !claim.IsNone && shard < Settings.Shards; shard++)
        {
            if (shard != Shard.Value)
                PassOn(claim, new ShardId(shard));
        }
    }

    /// <summary>Sends a schedule to the shard of its new queue, and returns it as text.</summary>
    private string MoveSchedule(ModelSchedule schedule, PlainSchedule spec, NameClaim claim)
    {
        StopTimer(schedule);
        string queue = schedule.Spec.Queue;
        Redefine(schedule, spec);
        _schedules.Remove(schedule.Name);
        StopNaming(queue);
        PassOn(claim, ShardOf(spec.Queue));
        Coverage.Add("schedules that left for another shard");
        return TextOf(schedule);
    }
}
