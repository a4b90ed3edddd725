using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Endpoints;

/// <summary>Helpers that the endpoints share.</summary>
internal static class EndpointExtensions
{
    private static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>
    /// Maps a read-only route for GET and HEAD (RFC 9110, 9.3.2). The HTTP server omits the body of a HEAD response but keeps its
    /// length.
    /// </summary>
    public static IEndpointConventionBuilder MapGetAndHead(
        this IEndpointRouteBuilder routes,
        string address,
        RequestDelegate handler
    ) => routes.MapMethods(address, Methods, handler);

    public static byte[] ReadResource(string name)
    {
        using Stream stream = typeof(EndpointExtensions).Assembly.GetManifestResourceStream(name)!;
        byte[] content = new byte[stream.Length];
        stream.ReadExactly(content);
        return content;
    }

    /// <summary>
    /// Releases the request's buffers, waits for the result of a service call and responds. <paramref name="write"/> is called
    /// only if the command succeeded. <paramref name="rejection"/> may return a more specific problem for a result code.
    /// </summary>
    public static async Task<Problem?> RespondAsync<TResult>(
        this RequestContext context,
        Task<TResult> sent,
        Func<RequestContext, TResult, Task<Problem?>> write,
        Func<ResultCode, Problem?>? rejection = null
    )
        where TResult : ICommandResult
    {
        context.ReleaseScratch();
        TResult result = await sent;
        CommandOutcome outcome = result.Outcome;
        if (Outcomes.Undecided(outcome) is { } undecided)
            return undecided;
        context.MarkDecided(outcome);
        return rejection?.Invoke(outcome.Code) ?? Outcomes.Rejected(outcome.Code) ?? await write(context, result);
    }

    /// <summary>
    /// Checks the reads that a request made. If a shard could not serve its read, returns the problem for the first such read.
    /// Otherwise, puts the log positions of the reads in the response header and returns null, even if they found nothing.
    /// </summary>
    public static Problem? MarkRead(this RequestContext context, params ReadOutcome[] reads)
    {
        // A stale read is admitted before the node has caught up, but may then wait for that, as for the cluster version.
        context.Services.Access.RejectIfTokenIsMissing(context.Caller);
        int undecided = Array.FindIndex(reads, read => !read.Decided);
        if (undecided >= 0)
            return Outcomes.Undecided(reads[undecided]);
        context.SetIndexes([.. reads.Select(read => (read.Shard, read.Index))]);
        return null;
    }
}
