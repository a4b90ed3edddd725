namespace RaftQueue.Runtime;

/// <summary>
/// Lets a request report to its host that it is about to wait at the caller's wish. Such a wait holds a connection, but is no
/// sign of overload. The instance flows with the request's execution context, so that it applies to every protocol.
/// </summary>
public interface ILongPollAdmission
{
    private static readonly AsyncLocal<ILongPollAdmission?> Ambient = new();

    /// <summary>The admission of the current request, or null if the request has no connection.</summary>
    static ILongPollAdmission? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Returns whether the request may wait. If so, it counts as a long poll until it ends.</summary>
    bool TryBeginLongPoll(LongPollKind kind);
}
