using System.Diagnostics.CodeAnalysis;

namespace RaftQueue.Client;

/// <summary>
/// A condition for a write to a schedule. If it does not hold, nothing changes, and the call throws a
/// <see cref="RaftQueueException"/> with the code <c>version_mismatch</c>. Conditions need cluster version 5.
/// </summary>
public sealed record ScheduleCondition
{
    private ScheduleCondition(string header, string value) => (Header, Value) = (header, value);

    /// <summary>Holds if no schedule has the name, so that a put only creates.</summary>
    public static ScheduleCondition IfAbsent { get; } = new("If-None-Match", "*");

    /// <summary>Holds if the schedule exists, so that a put does not bring back a deleted one.</summary>
    public static ScheduleCondition IfExists { get; } = new("If-Match", "*");

    internal string Header { get; }

    internal string Value { get; }

    /// <summary>Holds if the schedule still has this <see cref="ScheduleInfo.ETag"/>.</summary>
    /// <exception cref="ArgumentException">The ETag is malformed, or is null, as it is before cluster version 5.</exception>
    public static ScheduleCondition IfMatch([NotNull] string? etag)
    {
        if (etag is null)
            throw new ArgumentNullException(nameof(etag), "The ETag is null. Conditional writes need cluster version 5.");
        if (etag.Length == 0 || etag.Any(character => character is <= ' ' or '"' or '\\' or > '~'))
            throw new ArgumentException("An ETag is a nonempty ASCII string without quotes or blanks.", nameof(etag));
        return new("If-Match", $"\"{etag}\"");
    }

    /// <summary>Returns the condition as an HTTP header.</summary>
    public override string ToString() => $"{Header}: {Value}";
}
