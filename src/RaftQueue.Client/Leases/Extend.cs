using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>Extends a lease, so that it expires the given duration from now.</summary>
public sealed record Extend(
    string Token,
    [property: JsonPropertyName("leaseMs")] TimeSpan LeaseDuration,
    JsonText? Progress = null
)
{
    /// <inheritdoc cref="Ack.Logs"/>
    public IReadOnlyList<NewLogLine>? Logs { get; init; }

    /// <summary>
    /// Replaces <see cref="JobInfo.ResumeState"/> with any JSON value of at most 1 MiB. JSON <c>null</c>, which is
    /// <c>default(JsonText)</c>, clears the state, and a null property leaves it unchanged.
    /// </summary>
    public JsonText? ResumeState { get; init; }

    /// <summary>
    /// Orders the writes of <c>ResumeState</c> within one lease, from 0 to 2^53 - 1. The server ignores a state whose number is
    /// lower than an earlier one, but applies the rest of the operation. A state without a number is always stored.
    /// </summary>
    public long? ResumeSequence { get; init; }

    /// <summary>
    /// Whether <c>ResumeState</c> contains new work. It resets <see cref="JobInfo.Failures"/>, up to 1,000 times.
    /// </summary>
    public bool? Progressed { get; init; }

    /// <summary>A JSON Patch instead of <c>ResumeState</c>, for the write <c>ResumeBase</c> or else the leased state.</summary>
    [JsonInclude]
    internal JsonText? ResumePatch { get; init; }

    [JsonInclude]
    internal long? ResumeBase { get; init; }

    /// <summary>Orders the reports of one lease. The server rejects a number without a report.</summary>
    [JsonInclude]
    internal long? ProgressSequence
    {
        get => Progress is { IsNull: false } ? field : null;
        init;
    }
}
