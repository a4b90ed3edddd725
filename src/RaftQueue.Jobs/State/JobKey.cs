namespace RaftQueue.Jobs.State;

/// <summary>A unique key to look up. An empty <see cref="Text"/> means that the job has no key.</summary>
internal readonly ref struct JobKey(ReadOnlySpan<byte> text)
{
    /// <summary>Creates a derived key, which only jobs of one type share.</summary>
    public JobKey(ReadOnlySpan<byte> text, ReadOnlySpan<byte> type)
        : this(text)
    {
        Type = type;
        ComparesType = true;
    }

    public ReadOnlySpan<byte> Text { get; } = text;

    public ReadOnlySpan<byte> Type { get; }

    public bool ComparesType { get; }

    public bool IsEmpty => Text.IsEmpty;

    /// <summary>A hash that tells the keys of one command apart.</summary>
    public ulong Hash64() =>
        Structures.StableHash.Hash64(Text) ^ (ComparesType && !Type.IsEmpty ? 3 * Structures.StableHash.Hash64(Type) : 0);

    public bool Matches(scoped in RareFields rare) =>
        rare.UniqueKey.SequenceEqual(Text)
        && (!ComparesType || Type.SequenceEqual(JobContent.FindText(rare.Content, ContentField.Type)));
}
