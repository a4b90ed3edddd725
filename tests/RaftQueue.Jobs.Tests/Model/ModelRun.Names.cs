using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates claims on names, changes with current and superseded claims, and schedules from the other shard.</summary>
public sealed partial class ModelRun
{
    private long _ballot = 1;

    private void ChangeName(string name, Choices choices)
    {
        PlainSchedule schedule = ScheduleOf(choices);
        if (choices.OneIn(3))
        {
            long[] times = [.. Enumerable.Range(0, 1 + choices.Below(4)).Select(i => _now + (i * 300))];
            var moved = new ModelSchedule
            {
                Name = name,
                Spec = schedule,
                KnownThrough = times[^1],
                LastInOtherShard = 5,
            };
            moved.Times.AddRange(times);
            Add(CommandType.MovedSchedule, NameBodies.MovedSchedule(name, schedule, times), () => _model.MovedSchedule(moved));
            return;
        }

        NameClaim claim = NameClaim.Of(bucket: choices.Below(2), _ballot += choices.Below(3));
        if (!choices.OneIn(4))
        {
            var command = new Command(CommandType.ClaimName, Replica.Local, ++_number, NameBodies.Claim(claim));
            _pending.Add((command, () => _model.ClaimName(claim), false));
        }

        if (choices.OneIn(4))
        {
            Limit? limit = choices.OneIn(2) ? null : new Limit(1, null);
            Add(CommandType.PutLimit, CommandEnvelope.WithClaim(Bodies.PutLimit("claimed", limit), claim), () =>
                _model.RejectSuperseded(claim) ?? _model.PutLimit("claimed", limit, claim: claim)
            );
            if (choices.OneIn(2))
                RemoveClaimedLimit();
            return;
        }

        if (choices.OneIn(2))
            schedule = schedule with { Queue = "f" }; // a queue of the other shard
        if (schedule.Queue == "f" && _pending.Count > 0)
            Flush();
        if (schedule.Queue == "f" && !_model.Schedules.Any(one => one.Name == name))
            return;
        Add(CommandType.PutSchedule, CommandEnvelope.WithClaim(Bodies.PutSchedule(name, schedule), claim), () =>
            _model.RejectSuperseded(claim) ?? _model.PutSchedule(name, schedule, claim)
        );
    }

    private void RemoveClaimedLimit() =>
        Add(CommandType.LimitChanged, NameBodies.LimitChanged("claimed", null), () => _model.LimitChanged("claimed", null));
}
