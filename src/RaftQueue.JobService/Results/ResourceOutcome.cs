using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of a command on a queue, schedule, limit or operation.</summary>
public readonly record struct ResourceOutcome(CommandOutcome Outcome) : ICommandResult
{
    /// <summary>Returns whether the command created the resource instead of updating an existing one.</summary>
    public bool IsCreated()
    {
        MessagePackReader body = CommandOutcomes.BodyOf(Outcome);
        return body.TryReadRecordHeader(2, out _) && body.TryReadBool(out bool created) && created;
    }

    /// <summary>
    /// Returns a reader that is positioned at the resource's view, such as a <see cref="QueueView"/>. A deletion has no view.
    /// </summary>
    public MessagePackReader OpenView()
    {
        // The body is either [ created, view ] or the view itself, whose first field is the resource's name.
        MessagePackReader body = CommandOutcomes.BodyOf(Outcome);
        MessagePackReader inside = body;
        return inside.TryReadRecordHeader(2, out _) && inside.TryReadBool(out _) ? inside : body;
    }
}
