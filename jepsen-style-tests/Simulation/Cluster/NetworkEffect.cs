namespace RaftQueue.Simulation;

/// <summary>An effect of the network conditions on a message.</summary>
internal enum NetworkEffect
{
    Lost,

    /// <summary>The message was delivered twice.</summary>
    Doubled,

    /// <summary>The message was overtaken by one that was sent later.</summary>
    Overtaken,

    /// <summary>A write to a connection was delayed, along with everything after it on that connection.</summary>
    Late,
}
