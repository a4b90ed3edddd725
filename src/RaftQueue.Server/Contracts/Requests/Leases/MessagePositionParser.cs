using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses a release's <c>awaitMessage</c> and a reschedule's <c>readMessages</c>.</summary>
internal static class MessagePositionParser
{
    private static readonly Fields AwaitedNames = new("name", "index");
    private static readonly Fields ReadNames = new("name", "count");

    public static MessagePosition? ReadAwaited(scoped ref ValueReader reader, RequestErrors errors, string member) =>
        Read(ref reader, errors, member, AwaitedNames);

    /// <summary>Returns the first unread message of each name, whose index is the number of the read ones.</summary>
    public static List<MessagePosition>? ReadCounts(scoped ref ValueReader reader, RequestErrors errors, string member)
    {
        if (!ArrayItems.TryOpen(ref reader, errors, member, 0, JobLimits.MaxMessages, out ArrayItems items))
            return null;
        List<MessagePosition> positions = [];
        while (items.Next(ref reader))
        {
            if (Read(ref reader, errors, member: null, ReadNames) is { } position)
                positions.Add(position);
        }

        if (
            positions.DistinctBy(position => Convert.ToBase64String(position.Name), StringComparer.Ordinal).Count()
            < positions.Count
        )
            errors.Add(member, "Must not repeat a name.");
        return positions;
    }

    private static MessagePosition? Read(scoped ref ValueReader reader, RequestErrors errors, string? member, Fields names)
    {
        if (!names.TryOpen(ref reader, errors, member, out ObjectMembers members))
            return null;
        (byte[] name, long? index, int errorsBefore) = ([], null, errors.Count);
        while (members.Next(ref reader, out string field))
        {
            if (field == "name")
                name = [.. FieldReading.String(ref reader, errors, field, JobLimits.MaxMessageNameBytes)];
            else
                index = FieldReading.Integer(ref reader, errors, field, 0, JobLimits.MaxMessages);
        }

        if (name.Length > 0 && index is not null)
            return new MessagePosition(name, (int)index);
        if (errors.Count == errorsBefore)
            errors.Add(member, $"Must have the fields {names}.");
        return null;
    }
}
