namespace RaftQueue.Jobs.State;

/// <summary>Why a dependency keeps one dependent from running, most severe first. The numbers are stored in pages.</summary>
internal enum UnmetDependency : byte
{
    None = 0,
    Lost = 1,
    Failed = 2,
    Pending = 3,
}
