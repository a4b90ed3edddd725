using System.Globalization;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftQueue.JobService;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

internal static class ReplySender
{
    private const int SliceBytes = 64 * 1024;

    /// <summary>Sends the status, headers and body. The writer's buffer may be reused once the task completes.</summary>
    public static Task SendAsync(HttpResponse response, int status, ReplyWriter reply) =>
        SendAsync(response, status, reply.Format == BodyFormat.Json ? MediaTypes.Json : MediaTypes.MessagePack, reply.Written);

    public static Task SendAsync(
        HttpResponse response,
        int status,
        string contentType,
        ReadOnlyMemory<byte> body,
        bool isStatic = false
    )
    {
        if (
            status >= StatusCodes.Status400BadRequest
            && response.HttpContext.Features.Get<RequestContext>()?.Admission is { ClosesConnection: true }
        )
            response.Headers.Connection = "close";
        response.StatusCode = status;
        response.ContentType = contentType;
        response.ContentLength = body.Length;
        // Prevent intermediate caches from storing the response and serving outdated state.
        if (HttpMethods.IsGet(response.HttpContext.Request.Method) || HttpMethods.IsHead(response.HttpContext.Request.Method))
            response.Headers.CacheControl = "no-store";
        return TryWriteAsync(response, body, isStatic);
    }

    /// <summary>
    /// Writes to the body. Returns false if the client did not read it in time and was disconnected. A response that does not fit
    /// into the response memory gets no time at all. It is never replaced with an error, because its request may have committed.
    /// </summary>
    /// <param name="isStatic">Whether all requests share the bytes, which then need no response memory.</param>
    public static async Task<bool> TryWriteAsync(
        HttpResponse response,
        ReadOnlyMemory<byte> bytes,
        bool isStatic = false,
        CancellationToken cancellationToken = default
    )
    {
        int heldBytes = isStatic ? 0 : bytes.Length;
        do
        {
            // Write in slices to bound memory use, because Kestrel copies each write into its own buffers in full.
            int length = Math.Min(bytes.Length, isStatic ? ResponseAccount.UnlimitedBytes : SliceBytes);
            ValueTask<FlushResult> write = response.BodyWriter.WriteAsync(bytes[..length], cancellationToken);
            if (write.IsCompleted)
                await write;
            else if (!await TryAwaitClientAsync(response.HttpContext, write.AsTask(), heldBytes))
                return false;
            bytes = bytes[length..];
        } while (!bytes.IsEmpty);
        return true;
    }

    /// <summary>Waits for a write that holds this much memory, or disconnects the client and returns false.</summary>
    public static async Task<bool> TryAwaitClientAsync(HttpContext http, Task write, int heldBytes)
    {
        RequestContext context = http.Features.GetRequiredFeature<RequestContext>();
        context.Admission?.EndWork();
        TimeSpan timeout = TimeSpan.FromMilliseconds(context.Server.Options.HttpLimits.SendTimeoutMs);
        try
        {
            await context.Account.AwaitClientAsync(write, heldBytes, timeout);
            return true;
        }
        catch (TimeoutException)
        {
            http.Abort();
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }
    }

    public static Task SendProblemAsync(HttpResponse response, Problem problem)
    {
        if (problem.RetryAfterMs is { } wait)
            response.Headers.RetryAfter = Math.Max(1, (wait + 999) / 1000).ToString(CultureInfo.InvariantCulture);
        return SendAsync(response, problem.Code.Status, MediaTypes.Problem, ProblemReplies.Write(problem));
    }
}
