namespace RaftQueue.Jobs;

/// <summary>How a search reaches the candidates of its filter.</summary>
internal enum SearchPlan
{
    /// <summary>They are few enough for one step through the queues' trees and lists.</summary>
    Indexes,

    /// <summary>They are too many for one step, but a small part of the shard.</summary>
    Walk,

    /// <summary>They are a large part of the shard.</summary>
    Scan,
}
