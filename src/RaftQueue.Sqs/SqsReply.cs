namespace RaftQueue.Sqs;

/// <summary>The HTTP response to an SQS request.</summary>
/// <param name="Body">JSON or XML in UTF-8.</param>
/// <param name="Headers">Additional response headers.</param>
public sealed record SqsReply(
    int Status,
    string ContentType,
    ReadOnlyMemory<byte> Body,
    IReadOnlyList<KeyValuePair<string, string>> Headers
);
