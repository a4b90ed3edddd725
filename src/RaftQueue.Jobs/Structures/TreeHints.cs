using System.Runtime.CompilerServices;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// Where the last search of an <see cref="OrderedTree"/> ended in a node of each level. Consecutive operations mostly concern
/// one group or one end of the tree. A hint is verified before it is used, so it never affects a result.
/// </summary>
[InlineArray(Levels)]
internal struct TreeHints
{
    public const int Levels = 4;

    private byte _first;
}
