using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>
/// The id of an operation as clients see it: the ids of its per-shard parts, in shard order, separated by <c>~</c>.
/// </summary>
public sealed record OperationName(IReadOnlyList<OperationId> Parts)
{
    private const char Separator = '~';

    /// <summary>Parses an operation id. Returns null for any text that <see cref="ToString"/> could not have produced.</summary>
    public static OperationName? Parse(string text, int shards)
    {
        string[] parts = text.Split(Separator, shards);
        var ids = new OperationId[parts.Length];
        for (int i = 0; i < parts.Length; i++)
        {
            if (!OperationId.TryParse(Encoding.UTF8.GetBytes(parts[i]), out ids[i]) || ids[i].Shard.Value >= shards)
                return null;
            if (i > 0 && ids[i].Shard.Value <= ids[i - 1].Shard.Value)
                return null;
        }

        return new OperationName(ids);
    }

    public override string ToString() => string.Join(Separator, Parts);
}
