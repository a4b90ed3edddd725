namespace RaftQueue.Client;

/// <summary>Omits the fields of an extend that need cluster version 4 for a while after a node has rejected one.</summary>
internal sealed class NewExtendFields
{
    private const int PauseMs = 60_000;

    private long _resumeAt;

    public bool AreAccepted => Environment.TickCount64 >= Volatile.Read(ref _resumeAt);

    /// <summary>Returns the extension as the cluster is expected to accept it. Omitting a patch leaves it unconfirmed.</summary>
    public Extend Adapt(Extend extend) =>
        AreAccepted ? extend
        : extend.ResumePatch is null ? extend with { ProgressSequence = null }
        : new Extend(extend.Token, extend.LeaseDuration, extend.Progress) { Logs = extend.Logs };

    /// <summary>Starts the pause and returns true if the node or the cluster is too old for a field of these items.</summary>
    public bool PauseIfRejected(LeaseItems sent, RaftQueueException exception)
    {
        bool isTooOld = exception.Code == "upgrade_required" || exception.Errors.Any(error => IsNew(error.Pointer));
        if (
            !isTooOld
            || sent.Extends?.Any(extend => extend.ProgressSequence is not null || extend.ResumePatch is not null) != true
        )
            return false;
        Volatile.Write(ref _resumeAt, Environment.TickCount64 + PauseMs);
        return true;
    }

    private static bool IsNew(string pointer) => pointer.Split('/')[^1] is "progressSequence" or "resumePatch" or "resumeBase";
}
