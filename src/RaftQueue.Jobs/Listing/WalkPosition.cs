using System.Globalization;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>Where a <see cref="QueueWalk"/> continues. It is valid on every node, and the default is the beginning.</summary>
public record struct WalkPosition
{
    private const int Numbers = 7;

    /// <summary>The slot of the queue in the directory.</summary>
    internal long Queue;

    /// <summary>The number of the queue's tree or list, in the order of the walk.</summary>
    internal int Part;

    /// <summary>In a tree, the last entry that was visited. In a list, the version, sequence and slot of the next job.</summary>
    internal TreeEntry Entry;

    /// <summary>In a list, the log index at which <see cref="Entry"/> was read, and the fence of its job.</summary>
    internal long Index;
    internal ulong Fence;

    public override readonly string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Queue}.{Part}.{Entry.Major}.{Entry.Minor}.{Entry.Value}.{Index}.{Fence}");

    public static bool TryParse(string text, out WalkPosition position)
    {
        position = default;
        string[] parts = text.Split('.');
        ReadOnlySpan<long> limits =
        [
            TreeEntry.MaxValue,
            QueueWalk.Parts,
            TreeEntry.MaxMajor,
            TreeEntry.MaxMinor,
            TreeEntry.MaxValue,
            long.MaxValue,
            long.MaxValue,
        ];
        if (parts.Length != Numbers)
            return false;
        Span<long> numbers = stackalloc long[Numbers];
        for (int i = 0; i < Numbers; i++)
        {
            if (
                !long.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i])
                || numbers[i] > limits[i]
            )
                return false;
        }

        (position.Queue, position.Part) = (numbers[0], (int)numbers[1]);
        position.Entry = new TreeEntry(numbers[2], numbers[3], numbers[4]);
        (position.Index, position.Fence) = (numbers[5], (ulong)numbers[6]);
        return true;
    }
}
