using System.Runtime.CompilerServices;

namespace RaftQueue.Jobs;

/// <summary>The page layout (little endian) of an operation's skipped jobs, indexed by <see cref="SkipReason"/>.</summary>
[InlineArray(Length)]
internal struct SkipCounts
{
    /// <summary>The size of a stored record can never change, so this leaves room for further reasons.</summary>
    public const int Length = 32;

    private long _first;
}
