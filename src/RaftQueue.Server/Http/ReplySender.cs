using System.Globalization;
using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

internal static class ReplySender
{
    private const int SliceBytes = 64 * 1024;

    /// <summary>Sends the status, headers and body. The writer's buffer may be reused once the task completes.</summary>
    public static Task SendAsync(HttpResponse response, int status, ReplyWriter reply) =>
        SendAsync(response, status, reply.Format == BodyFormat.Json ? MediaTypes.Json : MediaTypes.MessagePack, reply.Written);

    public static async Task SendAsync(HttpResponse response, int status, string contentType, ReadOnlyMemory<byte> body)
    {
        response.StatusCode = status;
        response.ContentType = contentType;
        response.ContentLength = body.Length;
        // Prevent intermediate caches from storing the response and serving outdated state.
        if (HttpMethods.IsGet(response.HttpContext.Request.Method) || HttpMethods.IsHead(response.HttpContext.Request.Method))
            response.Headers.CacheControl = "no-store";
        // Write in slices to bound memory use, because Kestrel copies each write into its own buffers in full.
        for (; body.Length > SliceBytes; body = body[SliceBytes..])
            await response.BodyWriter.WriteAsync(body[..SliceBytes]);
        await response.BodyWriter.WriteAsync(body);
    }

    public static Task SendProblemAsync(HttpResponse response, Problem problem)
    {
        if (problem.RetryAfterMs is { } wait)
            response.Headers.RetryAfter = Math.Max(1, (wait + 999) / 1000).ToString(CultureInfo.InvariantCulture);
        return SendAsync(response, problem.Code.Status, MediaTypes.Problem, ProblemReplies.Write(problem));
    }
}
