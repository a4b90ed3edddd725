using System.Text.Json.Serialization;

namespace RaftQueue.Client.Models;

/// <summary>An attribute that an SQS client attached to a message.</summary>
public sealed record MessageAttribute
{
    /// <summary>
    /// The data type: <c>String</c>, <c>Number</c> or <c>Binary</c>, optionally followed by a dot and a custom label.
    /// </summary>
    public required string Type { get; init; }

    /// <summary>The value of a string or number attribute.</summary>
    public string? Value { get; init; }

    /// <summary>The value of a binary attribute.</summary>
    [JsonPropertyName("base64")]
    public byte[]? Bytes { get; init; }
}
