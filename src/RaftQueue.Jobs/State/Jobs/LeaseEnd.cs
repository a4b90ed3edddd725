namespace RaftQueue.Jobs.State;

/// <summary>
/// How a job's last lease ended. It is stored so that a repeated call can be recognized and given the same response.
/// </summary>
internal enum LeaseEnd : byte
{
    None = 0,
    Ack = 1,
    Nack = 2,
    Release = 3,
    Reschedule = 4,
    Expiry = 5,
    Revoke = 6,

    /// <summary>The attempt took longer than the job's <c>timeoutMs</c>.</summary>
    Timeout = 7,

    /// <summary>A nack after which the token can still ack the job (see <see cref="Commands.NackItem.AllowsAck"/>).</summary>
    NackAllowingAck = 8,

    /// <summary>A release with dependencies, since which the job has held its group slot without interruption.</summary>
    WaitHoldingGroup = 9,
}
