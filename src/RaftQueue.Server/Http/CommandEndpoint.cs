using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>The kind of body that a command's request has.</summary>
internal enum BodyKind
{
    /// <summary>
    /// The request has no body. The endpoint's parser must reject unknown query parameters itself, because that check normally
    /// happens when the body is read.
    /// </summary>
    None,

    /// <summary>The body must be absent or <c>{}</c>.</summary>
    NoFields,
    Json,
}

/// <summary>
/// Parses a request, whose body has been received into its pooled buffers, into a state machine command in
/// <see cref="RequestScratch.Command"/>. Returns null on success, or else the error to respond with.
/// </summary>
/// <param name="key">The request's idempotency key.</param>
/// <param name="shard">The shard that receives the command.</param>
/// <param name="request">The request data that is needed to write the response.</param>
internal delegate Problem? ParseCommand<TRequest>(
    RequestContext context,
    IdempotencyKey? key,
    out ShardId shard,
    out TRequest request
);

/// <summary>
/// The common pipeline for a single-shard command: parse the request, submit the command to the log, and write the outcome.
/// </summary>
internal sealed record CommandEndpoint<TRequest>(CommandType Command, BodyKind Body)
{
    public required ParseCommand<TRequest> Parse { get; init; }

    /// <summary>Writes the response for a command that succeeded.</summary>
    public required Func<RequestContext, TRequest, CommandOutcome, Task<Problem?>> Write { get; init; }

    /// <summary>
    /// Maps the state machine's result to a problem, or to null if the command succeeded. Set it to give an endpoint more
    /// specific error messages.
    /// </summary>
    public Func<TRequest, CommandOutcome, Problem?> Refusal { get; init; } =
        static (_, outcome) => Outcomes.Refused(outcome.Code);

    public RequestDelegate For(ServerContext server) =>
        server.Handle(Command.IsFinishing() ? WorkLane.Finishing : WorkLane.NewWork, RunAsync);

    private async Task<Problem?> RunAsync(RequestContext context)
    {
        IdempotencyKey? key = null;
        if (await ReceiveAsync(context).ConfigureAwait(false) is { } receiveError)
            return receiveError;
        if (Body != BodyKind.None && context.TryReadKey(out key) is { } keyError)
            return keyError;
        if (Parse(context, key, out ShardId shard, out TRequest request) is { } invalid)
            return invalid;
        ValueTask<CommandOutcome> sent = context.Node.SubmitAsync(shard, Command, context.Scratch.Command);
        context.ReleaseScratch();
        CommandOutcome outcome = await sent.ConfigureAwait(false);
        if (Outcomes.Undecided(outcome) is { } undecided)
            return undecided;
        context.MarkDecided(outcome);
        return Refusal(request, outcome) ?? await Write(context, request, outcome).ConfigureAwait(false);
    }

    private ValueTask<Problem?> ReceiveAsync(RequestContext context) =>
        Body switch
        {
            BodyKind.None => ValueTask.FromResult<Problem?>(null),
            BodyKind.NoFields => context.ReceiveNoFieldsAsync(),
            _ => context.ReceiveAsync(),
        };
}
