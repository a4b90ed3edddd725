namespace RaftQueue.Jobs;

/// <summary>What an <see cref="AwaitCommand"/> does to its subscriptions. The numbers are stored in logs.</summary>
public enum AwaitMode : byte
{
    /// <summary>Begins subscriptions that count as dependents of their jobs until the sender ends them.</summary>
    Lasting = 1,

    /// <summary>Like <see cref="Lasting"/>, and each subscription takes the place of one hold on its job.</summary>
    LastingAfterHold = 2,

    /// <summary>Ends subscriptions, because no job of the sender uses them anymore.</summary>
    End = 3,
}
