using RaftQueue.Checkers;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>A command or read that is in flight.</summary>
internal sealed class ClientCall(Operation operation, Node node, CancellationTokenSource disconnect)
{
    public Operation Operation => operation;

    public Node Node => node;

    public Task<CommandOutcome>? Command { get; init; }

    public Task<ReadOutcome>? Read { get; init; }

    public bool IsCompleted => Command?.IsCompleted ?? Read!.IsCompleted;

    public void RecordResponse()
    {
        if (Command is not null)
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
