namespace RaftQueue.Jobs;

/// <summary>The quotas that one shard knows. A change replaces the table, so any thread may read it.</summary>
public sealed class QuotaTable
{
    private readonly Dictionary<string, QuotaRow> _byPattern;
    private readonly Dictionary<byte[], QuotaRow> _byName = new(new NameComparer());
    private readonly Dictionary<byte[], QuotaRow> _byPrefix = new(new NameComparer());
    private readonly int[] _prefixLengths;

    internal QuotaTable(ulong version, IEnumerable<QuotaRow> rows)
    {
        Version = version;
        Rows = [.. rows.OrderBy(static row => row.Quota.Pattern, StringComparer.Ordinal)];
        _byPattern = Rows.ToDictionary(static row => row.Quota.Pattern, StringComparer.Ordinal);
        foreach (QuotaRow row in Rows)
            (row.Quota.IsPrefix ? _byPrefix : _byName).Add(row.Quota.Stem(), row);
        _prefixLengths = [.. _byPrefix.Keys.Select(static prefix => prefix.Length).Distinct().Order()];
    }

    /// <summary>The number of changes that the first shard had made when it had these quotas.</summary>
    public ulong Version { get; }

    /// <summary>The quotas in the ordinal order of their patterns.</summary>
    public IReadOnlyList<QuotaRow> Rows { get; }

    /// <inheritdoc cref="SyncQuotasCommand.IsDiskLow"/>
    public bool IsDiskLow { get; internal init; }

    public bool IsEmpty => _byPattern.Count == 0;

    public QuotaRow? Find(string pattern) => _byPattern.GetValueOrDefault(pattern);

    /// <summary>Returns the quotas that apply to a queue, the one with the shortest pattern first.</summary>
    public QuotaRow[] Matching(ReadOnlySpan<byte> queue)
    {
        QuotaRow[] rows = [];
        foreach (int length in _prefixLengths)
        {
            if (length > queue.Length)
                break;
            if (_byPrefix.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(queue[..length], out QuotaRow? row))
                rows = [.. rows, row];
        }

        return _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(queue, out QuotaRow? exact) ? [.. rows, exact] : rows;
    }

    /// <summary>Adds up a quota's usage in the tables of several shards. A shard that lacks the quota counts as empty.</summary>
    public static QuotaUsage Sum(IEnumerable<QuotaTable> shards, string pattern) =>
        shards.Aggregate(default(QuotaUsage), (sum, table) => sum + (table.Find(pattern)?.Local ?? default));
}
