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
        PlainSchedule schedule = NextDefinition(name, choices);
        if (choices.OneIn(3))
        {
            long[] times = [.. Enumerable.Range(0, 1 + choices.Below(4)).Select(i => _now + (i * 300))];
            long[] later = _model.Gates.HasScheduleConditions
                ? [WriteCondition.TagOf(new(1), _number), times[^1] + 500, times[^1] + 2_500]
                : [];
            later = [.. later.Take(choices.Of(0, 1, 3))];
            var moved = new ModelSchedule
            {
                Name = name,
                Tag = later.FirstOrDefault(),
                Gap = later is [_, var from, var through] ? (from, through) : null,
                Spec = schedule,
                KnownThrough = times[^1],
                LastInOtherShard = 5,
            };
            moved.Times.AddRange(times);
            Add(CommandType.MovedSchedule, NameBodies.MovedSchedule(name, schedule, times, later), () =>
                _model.MovedSchedule(moved)
            );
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
        if (schedule.Queue == "f" && Known(name) is null)
            return;
        ((int, int)? key, WriteCondition condition) = (Key(choices, 71), ConditionOn(name, choices));
        Add(CommandType.PutSchedule, CommandEnvelope.WithClaim(Bodies.PutSchedule(name, schedule, key, condition), claim), () =>
            _model.RejectSuperseded(claim) ?? _model.PutSchedule(name, schedule, claim, key, condition)
        );
    }

    private void RemoveClaimedLimit() =>
        Add(CommandType.LimitChanged, NameBodies.LimitChanged("claimed", null), () => _model.LimitChanged("claimed", null));
}
