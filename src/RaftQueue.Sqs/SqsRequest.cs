using RaftQueue.JobService;

namespace RaftQueue.Sqs;

/// <summary>An SQS client's request as received over HTTP.</summary>
public sealed record SqsRequest
{
    /// <summary>
    /// Gets the <c>X-Amz-Target</c> header, which is present in the JSON protocol and absent in the older query protocol.
    /// </summary>
    public string? Target { get; init; }

    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>Gets the queue named in the URL, or null if there is none.</summary>
    public string? Queue { get; init; }

    /// <summary>
    /// Gets the scheme and host that the client uses to reach this node, such as <c>http://node1:8080</c>. Queue URLs start with
    /// it.
    /// </summary>
    public required string BaseAddress { get; init; }

    /// <summary>
    /// Gets the <c>amz-sdk-invocation-id</c> header (<c>aws-sdk-invocation-id</c> in PHP), which is the same in every retry of a
    /// call.
    /// </summary>
    public string? InvocationId { get; init; }

    /// <summary>
    /// Gets the worker name that is recorded on the leases of received messages. It is the client's IP address, or empty if that
    /// is unknown.
    /// </summary>
    public string Worker { get; init; } = "";

    /// <summary>Gets the request id that is returned in the response.</summary>
    public required string RequestId { get; init; }

    /// <summary>Gets the client that sent the request.</summary>
    public required Caller Caller { get; init; }
}
