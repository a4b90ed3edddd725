namespace RaftQueue.JobService;

/// <summary>The client on whose behalf a service acts. Idempotency keys of different callers never collide.</summary>
/// <param name="Name">The client's name, which contains no NUL character. Empty for an anonymous client.</param>
public sealed record Caller(string Name)
{
    public static Caller Anonymous { get; } = new("");
}
