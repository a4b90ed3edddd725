using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Http;

/// <summary>Determines the format of a request body and negotiates that of the response.</summary>
internal static class MediaTypes
{
    public const string Json = "application/json";
    public const string MessagePack = "application/msgpack";
    public const string Problem = "application/problem+json";
    private const string MergePatch = "application/merge-patch+json";

    /// <summary>Returns the body's format, or null if the endpoint does not support it.</summary>
    /// <param name="allowMessagePack">Whether the endpoint accepts MessagePack.</param>
    public static BodyFormat? FormatOf(HttpRequest request, bool allowMessagePack)
    {
        if (request.Headers.ContentEncoding.Count > 0 && request.Headers.ContentEncoding != "identity")
            return null;
        string? text = request.ContentType;
        if (text is Json)
            return BodyFormat.Json;
        if (!MediaTypeHeaderValue.TryParse(text, out MediaTypeHeaderValue? type))
            return null;
        if (
            type.Charset.HasValue
            && !HeaderUtilities.RemoveQuotes(type.Charset).Equals("utf-8", StringComparison.OrdinalIgnoreCase)
        )
            return null;
        if (type.MediaType.Equals(Json, StringComparison.OrdinalIgnoreCase))
            return BodyFormat.Json;
        if (allowMessagePack && type.MediaType.Equals(MessagePack, StringComparison.OrdinalIgnoreCase))
            return BodyFormat.MessagePack;
        bool isPatch =
            HttpMethods.IsPatch(request.Method) && type.MediaType.Equals(MergePatch, StringComparison.OrdinalIgnoreCase);
        return isPatch ? BodyFormat.Json : null;
    }

    /// <summary>Returns the first supported format that <c>Accept</c> allows, or otherwise that of the request body.</summary>
    public static BodyFormat ReplyFormat(HttpRequest request, BodyFormat body)
    {
        if (!MediaTypeHeaderValue.TryParseList(request.Headers.Accept, out IList<MediaTypeHeaderValue>? types))
            return body;
        foreach (MediaTypeHeaderValue type in types.Where(static type => type.Quality is not 0))
        {
            if (type.MediaType.Equals(MessagePack, StringComparison.OrdinalIgnoreCase))
                return BodyFormat.MessagePack;
            if (type.MediaType.Equals(Json, StringComparison.OrdinalIgnoreCase))
                return BodyFormat.Json;
        }

        return body;
    }
}
