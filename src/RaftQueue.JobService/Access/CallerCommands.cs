using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Submits commands on behalf of a caller, so that the state machine can authorize them.</summary>
internal static class CallerCommands
{
    /// <summary>Submits a command, whose buffer may be reused as soon as this method returns its task.</summary>
    /// <exception cref="AccessDeniedException">The state machine denied the command.</exception>
    public static ValueTask<CommandOutcome> SubmitAsync(
        this Node node,
        Caller caller,
        ShardId shard,
        CommandType type,
        PooledBuffer body
    ) => node.SubmitAsync(caller, shard, type, body.Detach());

    /// <inheritdoc cref="SubmitAsync(Node, Caller, ShardId, CommandType, PooledBuffer)"/>
    public static async ValueTask<CommandOutcome> SubmitAsync(
        this Node node,
        Caller caller,
        ShardId shard,
        CommandType type,
        ReadOnlyMemory<byte> body
    ) => caller.ThrowIfDenied(await node.SubmitOwnedAsync(shard, type, caller.AddTo(body)).ConfigureAwait(false));

    /// <summary>Returns the command with the caller in its envelope.</summary>
    public static ReadOnlyMemory<byte> AddTo(this Caller caller, ReadOnlyMemory<byte> body) =>
        caller.IsUnchecked ? body : CommandEnvelope.WithCaller(body.Span, caller.Encoded);

    /// <summary>Like <see cref="AddTo"/>, for a command in a buffer, which may be reused afterward.</summary>
    public static ReadOnlyMemory<byte> TakeFrom(this Caller caller, PooledBuffer body)
    {
        if (caller.IsUnchecked)
            return body.Detach();
        byte[] command = CommandEnvelope.WithCaller(body.WrittenSpan, caller.Encoded);
        body.Clear();
        return command;
    }

    public static bool IsDenial(this in CommandOutcome outcome) =>
        outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Unauthorized or ResultCode.Forbidden };

    /// <summary>Returns the outcome unless it is a denial.</summary>
    public static CommandOutcome ThrowIfDenied(this Caller caller, CommandOutcome outcome) =>
        !outcome.IsDenial() ? outcome
        : outcome.Code == ResultCode.Forbidden ? throw caller.Outside("A job, schedule, limit or operation in this request")
        : caller.IsAnonymous ? throw AccessDeniedException.MissingAdminToken()
        : throw AccessDeniedException.Revoked();
}
