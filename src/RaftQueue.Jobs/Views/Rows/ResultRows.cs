using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// Reads and writes the start of a result body that consists of rows: <c>[ [ row, … ] ]</c>. The list is inside a record, so that
/// the body can gain a field.
/// </summary>
public static class ResultRows
{
    private const int RequiredFields = 1;

    /// <summary>Moves from the start of the body to its first row.</summary>
    public static bool TryOpenRows(this scoped ref MessagePackReader body, out int count)
    {
        count = 0;
        return body.TryReadRecordHeader(RequiredFields, out _) && body.TryReadArrayHeader(out count);
    }

    /// <summary>Writes the start of the body. The caller must then write <paramref name="count"/> rows.</summary>
    internal static void WriteRowsStart(this in MessagePackWriter writer, int count)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteArrayHeader(count);
    }
}
