using RaftQueue.Jobs;

namespace RaftQueue.JobService;

internal static class LeaseVerbExtensions
{
    public static CommandType ToCommand(this LeaseVerb verb) =>
        verb switch
        {
            LeaseVerb.Ack => CommandType.Ack,
            LeaseVerb.Nack => CommandType.Nack,
            LeaseVerb.Extend => CommandType.Extend,
            LeaseVerb.Release => CommandType.Release,
            LeaseVerb.Reschedule => CommandType.Reschedule,
            _ => throw new ArgumentOutOfRangeException(nameof(verb)),
        };
}
