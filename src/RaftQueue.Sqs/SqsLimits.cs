namespace RaftQueue.Sqs;

/// <summary>The limits on SQS requests, taken from the node's settings.</summary>
public sealed record SqsLimits
{
    /// <summary>Gets the maximum size of a message, including its attributes.</summary>
    public required int MessageBytes { get; init; }

    /// <summary>Gets the maximum number of messages received, sent or deleted in one request.</summary>
    public required int Messages { get; init; }

    /// <summary>Gets the maximum total size of the messages in one receive. A single message may exceed it.</summary>
    public required int ReceivedBytes { get; init; }

    /// <summary>Gets the maximum time that a receive may wait.</summary>
    public required long WaitMs { get; init; }

    public required long MinLeaseMs { get; init; }

    public required long MaxLeaseMs { get; init; }
}
