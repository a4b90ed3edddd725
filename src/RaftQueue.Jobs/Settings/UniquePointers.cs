using System.Text;

namespace RaftQueue.Jobs;

/// <summary>
/// The JSON pointers of a queue's <c>uniqueBy</c>, sorted so that one pass over a payload can resolve them all. Each is stored
/// with a final slash, which makes the pointers into any one value a contiguous range.
/// </summary>
public sealed class UniquePointers
{
    private readonly (byte[] Path, int Position)[] _sorted;

    public UniquePointers(IEnumerable<byte[]> pointers)
    {
        _sorted = [.. pointers.Select(static (pointer, position) => ((byte[])[.. pointer, (byte)'/'], position))];
        Array.Sort(_sorted, static (left, right) => left.Path.AsSpan().SequenceCompareTo(right.Path));
    }

    /// <summary>Whether a pointer repeats another or points into its value, so that a key would contain a value twice.</summary>
    public bool HasOverlap =>
        _sorted.Zip(_sorted.Skip(1)).Any(static pair => pair.Second.Path.AsSpan().StartsWith(pair.First.Path));

    internal ReadOnlySpan<(byte[] Path, int Position)> Sorted => _sorted;

    /// <summary>Lists the pointers in their configured order.</summary>
    public override string ToString() =>
        string.Join(
            ", ",
            _sorted.OrderBy(each => each.Position).Select(each => $"\"{Encoding.UTF8.GetString(each.Path[..^1])}\"")
        );
}
