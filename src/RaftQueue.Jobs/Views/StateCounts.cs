using System.Runtime.CompilerServices;

namespace RaftQueue.Jobs.Views;

/// <summary>One counter per job state.</summary>
[InlineArray(JobStates.Count)]
internal struct StateCounts
{
    private long _first;
}
