using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Calls on recurring schedules. Their jobs go to a dedicated queue, are never leased and expire quickly.</summary>
internal sealed partial class ClientRequests
{
    private const long MinEveryMs = 1_000;

    private ClientCall Schedule()
    {
        string name = Workload.Schedules[(int)_random.NextBelow(Workload.Schedules.Count)];
        OperationKind kind = _random.NextBelow(10) switch
        {
            0 => OperationKind.DeleteSchedule,
            1 or 2 => OperationKind.PauseSchedule,
            3 or 4 => OperationKind.ResumeSchedule,
            5 or 6 => OperationKind.RunSchedule,
            _ => OperationKind.PutSchedule,
        };
        // The first schedule is never paused or run manually, so every one of its occurrences must have a job.
        if (name == Workload.Schedules[0] && kind != OperationKind.DeleteSchedule)
            kind = OperationKind.PutSchedule;
        long everyMs = MinEveryMs + (500 * _random.NextBelow(4));
        string? key = kind == OperationKind.RunSchedule && OneIn(3) ? OwnKey : null;
        Operation operation = New(
            kind,
            Workload.ScheduledQueue,
            key: key,
            schedule: name,
            everyMs: kind == OperationKind.PutSchedule ? everyMs : null
        );
        return Submit(operation, BodyOf(operation));
    }

    public static byte[] BodyOf(Operation operation)
    {
        using var body = new PooledBuffer();
        byte[] name = Encoding.UTF8.GetBytes(operation.Schedule!);
        if (operation.EveryMs is { } everyMs)
        {
            var job = new PlainJob
            {
                Payload = Operation.ScheduledPayload,
                ExpireAfterMs = 300,
                KeepDeadMs = 200,
            };
            new PlainSchedule
            {
                EveryMs = everyMs,
                Missed = MissedChoice.All,
                Queue = operation.Queue,
                Job = job,
            }.Write(new MessagePackWriter(body), name);
        }
        else
        {
            ScheduleCommand.Write(new MessagePackWriter(body), ClientCommands.Envelope(operation), name);
        }

        return body.WrittenSpan.ToArray();
    }
}
