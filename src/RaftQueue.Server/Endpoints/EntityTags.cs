using System.Globalization;
using Microsoft.AspNetCore.Http;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Server.Contracts;

namespace RaftQueue.Server.Endpoints;

/// <summary>The entity tags of schedules and limits in HTTP headers.</summary>
internal static class EntityTags
{
    /// <summary>Sets the <c>ETag</c> header, if the schedule has a tag.</summary>
    public static void SetHeader(HttpResponse response, MessagePackReader schedule)
    {
        if (ScheduleView.TryRead(ref schedule, out ScheduleView view) && view.Tag is { } tag)
            SetHeader(response, tag);
    }

    public static void SetHeader(HttpResponse response, long tag) => response.Headers.ETag = $"\"{ScheduleReplies.TextOf(tag)}\"";

    /// <summary>Describes why a condition on a schedule or limit did not hold.</summary>
    public static Problem Mismatch(WriteCondition condition, string resource) =>
        new(
            ProblemCode.VersionMismatch,
            condition == WriteCondition.Absent ? $"A {resource} with this name already exists."
                : condition == WriteCondition.Exists ? $"No {resource} with this name exists."
                : $"The {resource} has been changed or deleted. Read it again before retrying."
        );

    /// <summary>Reads <c>If-None-Match: *</c>, or <c>If-Match</c> with or without quotes.</summary>
    public static Problem? ReadCondition(HttpRequest request, out WriteCondition condition)
    {
        condition = default;
        IHeaderDictionary headers = request.Headers;
        if (headers.IfNoneMatch.Count > 0)
        {
            condition = WriteCondition.Absent;
            return headers.IfNoneMatch == "*" && headers.IfMatch.Count == 0
                ? null
                : Problem.Invalid("If-None-Match must be *, and cannot be combined with If-Match.");
        }

        if (headers.IfMatch.Count == 0)
            return null;
        string text = headers.IfMatch.ToString();
        if (text.Length == 0 || text.Contains(','))
            return Problem.Invalid("If-Match must be * or a single entity tag, as shown in the ETag header.");
        bool isNumber = long.TryParse(text.Trim('"'), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long tag);
        condition =
            text == "*" ? WriteCondition.Exists
            : isNumber && WriteCondition.IsTag(tag) ? new(tag)
            : WriteCondition.Never;
        return null;
    }
}
