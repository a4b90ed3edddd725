namespace RaftQueue.Jobs;

/// <summary>
/// The queues that an access token may use, encoded as patterns separated by commas. A pattern is a queue name, or a prefix
/// followed by <c>*</c>.
/// </summary>
public static class QueuePatterns
{
    public const int MaxCount = 32;
    public const byte Separator = (byte)',';

    private const byte Wildcard = (byte)'*';

    /// <summary>The pattern that matches every queue.</summary>
    public static ReadOnlySpan<byte> All => "*"u8;

    public static bool IsValidPattern(ReadOnlySpan<byte> pattern) =>
        pattern is [Wildcard] || QueueName.IsValid(pattern is [.. var prefix, Wildcard] ? prefix : pattern);

    public static bool IsValid(ReadOnlySpan<byte> patterns)
    {
        foreach (Range each in patterns.Split(Separator))
        {
            if (!IsValidPattern(patterns[each]))
                return false;
        }

        return patterns.Count(Separator) < MaxCount;
    }

    /// <summary>Returns whether the patterns are exactly <see cref="All"/>, the only form in which <c>*</c> is stored.</summary>
    public static bool IsAll(ReadOnlySpan<byte> patterns) => patterns is [Wildcard];

    /// <summary>Returns the patterns for the queues that match both lists. The result is empty if there are none.</summary>
    public static byte[] Intersect(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        // Two patterns are either disjoint, or the wider one matches the text of the narrower one.
        var common = new List<byte>();
        AddCovered(first, second);
        AddCovered(second, first);
        return Match([.. common], All) ? All.ToArray() : [.. common.Skip(1)];

        void AddCovered(ReadOnlySpan<byte> patterns, ReadOnlySpan<byte> by)
        {
            foreach (Range each in patterns.Split(Separator))
            {
                if (Match(by, patterns[each]) && !Match([.. common], patterns[each]))
                    common.AddRange([Separator, .. patterns[each]]);
            }
        }
    }

    public static bool Match(ReadOnlySpan<byte> patterns, ReadOnlySpan<byte> name)
    {
        foreach (Range each in patterns.Split(Separator))
        {
            ReadOnlySpan<byte> pattern = patterns[each];
            if (pattern is [.. var prefix, Wildcard] ? name.StartsWith(prefix) : name.SequenceEqual(pattern))
                return true;
        }

        return false;
    }
}
