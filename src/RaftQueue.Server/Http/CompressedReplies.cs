using System.IO.Compression;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using RaftQueue.Primitives;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>
/// Sends the large JSON responses that the dashboard polls with gzip. They must contain no secret, because the compressed size
/// reveals whether it resembles text that others control, such as a queue's name.
/// </summary>
/// <remarks>
/// ASP.NET Core's middleware would hold its buffers outside the response memory, and add a step to every request for jobs.
/// </remarks>
internal static class CompressedReplies
{
    private const string Gzip = "gzip";

    /// <summary>A smaller response fits into one packet anyway.</summary>
    private const int MinBytes = 1024;

    /// <summary>Level 1 uses fixed Huffman codes, which makes the result much larger.</summary>
    private static readonly ZLibCompressionOptions Options = new() { CompressionLevel = 2 };

    /// <summary>Like <c>RequestContext.WriteAsync</c>, but holds only the compressed bytes while the client reads.</summary>
    public static Task<Problem?> WriteCompressedAsync<TArgument>(
        this RequestContext context,
        TArgument argument,
        Func<ReplyWriter, TArgument, bool> write
    )
    {
        if (context.ReplyFormat != BodyFormat.Json)
            return context.WriteAsync(StatusCodes.Status200OK, argument, write);
        ReplyWriter reply = context.Server.Replies.Get();
        try
        {
            reply.Start(BodyFormat.Json);
            Invariant.That(write(reply, argument), "a state machine result can be decoded");
            reply.Finish();
            return context.WriteCompressedAsync(reply.Written.Span);
        }
        finally
        {
            context.Server.Replies.Return(reply);
        }
    }

    public static Task<Problem?> WriteCompressedAsync(this RequestContext context, ReadOnlySpan<byte> json)
    {
        HttpResponse response = context.Http.Response;
        response.Headers.Append(HeaderNames.Vary, HeaderNames.AcceptEncoding);
        if (json.Length < MinBytes || !AcceptsGzip(context.Http.Request))
            return SendAsync(response, json.ToArray());
        response.Headers.ContentEncoding = Gzip;
        return SendAsync(response, Compress(json));
    }

    private static byte[] Compress(ReadOnlySpan<byte> json)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, Options, leaveOpen: true))
            gzip.Write(json);
        return compressed.ToArray();
    }

    private static bool AcceptsGzip(HttpRequest request) =>
        request
            .GetTypedHeaders()
            .AcceptEncoding.Any(coding =>
                coding.Quality is not 0 && coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase)
            );

    private static async Task<Problem?> SendAsync(HttpResponse response, byte[] body)
    {
        await ReplySender.SendAsync(response, StatusCodes.Status200OK, MediaTypes.Json, body);
        return null;
    }
}
