namespace RaftQueue.TestKit;

/// <summary>Specifies how a simulated machine fails.</summary>
public enum CrashMode
{
    /// <summary>Only the process dies. Its writes remain readable, but are not durable until they are synced.</summary>
    ProcessDeath,

    /// <summary>
    /// The machine loses power. Each unsynced sector and directory operation is independently kept, lost or torn.
    /// </summary>
    PowerLoss,
}
