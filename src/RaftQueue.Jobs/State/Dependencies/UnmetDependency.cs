namespace RaftQueue.Jobs.State;

/// <summary>Why a dependency keeps one dependent from running, most severe first. The numbers are stored in pages.</summary>
internal enum UnmetDependency : byte
{
    /// <summary>The dependency is met.</summary>
    None = 0,
    Lost = 1,
    Failed = 2,
    Pending = 3,
}
