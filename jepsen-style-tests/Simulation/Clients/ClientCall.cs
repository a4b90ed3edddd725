using RaftQueue.Checkers;
using RaftQueue.JobService;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>A command or read that is in flight.</summary>
internal sealed class ClientCall(Operation operation, Node node, CancellationTokenSource disconnect)
{
    public Node Node => node;

    public Task<CommandOutcome>? Command { get; init; }

    public Task<ReadOutcome>? Read { get; init; }

    public (FinishingLease Request, Task<LeaseOutcome> Response)? Finishing { get; init; }

    /// <summary>The calls in the history that end with this one: the outcomes that it carries, and the call itself.</summary>
    public IEnumerable<Operation> Operations => (Finishing?.Request.Outcomes ?? []).Select(each => each.Call).Append(operation);

    public bool IsCompleted => Finishing?.Response.IsCompleted ?? Command?.IsCompleted ?? Read!.IsCompleted;

    public void RecordResponse()
    {
        if (Finishing is { } finishing)
            finishing.Request.Record(finishing.Response.GetAwaiter().GetResult());
        else if (Command is not null)
            ClientResponses.Record(operation, Command.GetAwaiter().GetResult());
        else
            ClientResponses.Record(operation, Read!.GetAwaiter().GetResult());
    }

    /// <summary>Closes the client's connection, which the node observes as a cancellation.</summary>
    public void Disconnect()
    {
        operation.End = OperationEnd.Info;
        disconnect.Cancel();
    }
}
