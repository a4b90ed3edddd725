using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Calls on recurring schedules. Their jobs go to a dedicated queue, are never leased and expire quickly.</summary>
internal sealed partial class ClientRequests
{
    private const long MinEveryMs = 1_000;
    private const long MaxBackfillJobs = 12;

    private ClientCall Schedule()
    {
        string name = Workload.Schedules[(int)_random.NextBelow(Workload.Schedules.Count)];
        var gates = new VersionGates(_node.Node!.ClusterVersionOf(ShardOf(Workload.ScheduledQueue)));
        Operation? known = shared.SchedulePuts.GetValueOrDefault(name);
        OperationKind kind = _random.NextBelow(16) switch
        {
            0 => OperationKind.DeleteSchedule,
            _ when known is null => OperationKind.PutSchedule,
            1 or 2 => OperationKind.PauseSchedule,
            3 or 4 or 5 => OperationKind.ResumeSchedule,
            6 => OperationKind.RunSchedule,
            7 or 8 or 9 when gates.HasBackfill => OperationKind.BackfillSchedule,
            _ => OperationKind.PutSchedule,
        };
        // The first schedule is never paused or run manually and has no bounds, so every one of its occurrences must have a job.
        bool isSteady = name == Workload.Schedules[0];
        if (kind == OperationKind.BackfillSchedule && Backfill(known!) is { } backfill)
            return backfill;
        if (kind == OperationKind.BackfillSchedule || (isSteady && kind != OperationKind.DeleteSchedule))
            kind = OperationKind.PutSchedule;
        Operation operation = New(kind, Workload.ScheduledQueue, key: OneIn(3) ? OwnKey : null, schedule: name);
        if (kind == OperationKind.PutSchedule)
            operation.Timing = Timing(known?.Timing, hasBounds: gates.HasScheduleBounds && !isSteady);
        if (gates.HasScheduleConditions && OneIn(2))
            operation.Condition = Condition(known?.SeenSchedule?.Tag);
        return Submit(operation, BodyOf(operation));
    }

    public static byte[] BodyOf(Operation operation)
    {
        byte[] name = Encoding.UTF8.GetBytes(operation.Schedule!);
        return ClientCommands.Encode(
            (in writer) =>
            {
                if (operation.Timing is { } timing)
                    ScheduleOf(timing).Write(writer, name, ClientCommands.Envelope(operation), operation.Condition);
                else
                    ScheduleCommand.Write(writer, ClientCommands.Envelope(operation), name, operation.Condition);
            }
        );
    }

    private static PlainSchedule ScheduleOf(RequestedTiming timing) =>
        new()
        {
            EveryMs = timing.EveryMs,
            EveryMonths = timing.EveryMonths,
            StartAtMs = timing.StartAtMs,
            EndAtMs = timing.EndAtMs,
            Missed = MissedChoice.All,
            Queue = Workload.ScheduledQueue,
            Job = new PlainJob
            {
                Payload = Operation.ScheduledPayload,
                ExpireAfterMs = 300,
                KeepDeadMs = 200,
            },
        };

    private WriteCondition Condition(long? tag) =>
        tag is not null && !OneIn(3) ? new(tag.Value)
        : OneIn(2) ? WriteCondition.Absent
        : WriteCondition.Exists;

    /// <summary>Usually changes only the end of a known timing, so that ends pass, move and are extended.</summary>
    private RequestedTiming Timing(RequestedTiming? known, bool hasBounds)
    {
        RequestedTiming timing = known is not null && !OneIn(4) ? known : NewTiming(hasBounds);
        return hasBounds ? timing with { EndAtMs = OneIn(4) ? null : SomeTime() + (OneIn(2) ? 0 : 4_000) } : timing;
    }

    private RequestedTiming NewTiming(bool hasBounds)
    {
        long everyMs = MinEveryMs + (500 * _random.NextBelow(4));
        int months = 1 + (int)_random.NextBelow(3);
        // A monthly schedule has started long ago, and has its next occurrence within seconds.
        long anchorMs = DateTimeOffset.FromUnixTimeMilliseconds(SomeTime()).AddMonths(-4 * months).ToUnixTimeMilliseconds();
        return (hasBounds ? _random.NextBelow(6) : 0) switch
        {
            0 => new(everyMs),
            1 => new(EveryMonths: months, StartAtMs: anchorMs),
            2 => new(everyMs, StartAtMs: SomeTime() - 61_000),
            3 => new(everyMs, StartAtMs: SomeTime() - 5_000),
            _ => new(everyMs, StartAtMs: SomeTime()),
        };
    }

    /// <summary>
    /// Computes a recent period's occurrences as a node does, from a definition that may be outdated. Returns null if there are
    /// none.
    /// </summary>
    private ClientCall? Backfill(Operation put)
    {
        if (put is not { Timing: { StartAtMs: { } startMs } timing, SeenSchedule.Tag: { } tag })
            return null;
        long toMs = cluster.Clock.WallUnixMs - _random.NextBelow(1_000);
        long fromMs = timing.EveryMs is { } everyMs ? toMs - (everyMs * (1 + _random.NextBelow(MaxBackfillJobs))) : startMs;
        var definition = new ScheduleTiming([], 0, null, default, null, timing.EveryMs, MissedChoice.All, 0, 0)
        {
            StartAtMs = startMs,
            EveryMonths = timing.EveryMonths,
        };
        Require.That(Recurrence.TryCreate(definition, out Recurrence? recurrence, out string error), $"P12: {error}");
        long[] times = [.. recurrence!.After(fromMs - 1).TakeWhile(time => time < Math.Min(toMs, timing.EndAtMs ?? toMs))];
        if (times.Length == 0)
            return null;
        Operation call = New(OperationKind.BackfillSchedule, put.Queue, key: OneIn(2) ? OwnKey : null, schedule: put.Schedule);
        (call.Condition, call.Period) = (new(tag), (fromMs, toMs));
        byte[] name = Encoding.UTF8.GetBytes(put.Schedule!);
        return Submit(
            call,
            ClientCommands.Encode((in writer) => BackfillCommand.Write(writer, ClientCommands.Envelope(call), name, tag, times))
        );
    }
}
