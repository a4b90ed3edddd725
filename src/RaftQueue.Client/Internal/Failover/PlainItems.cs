namespace RaftQueue.Client;

/// <summary>Removes diagnostic text from an undeliverable item, because it must not cost a lease or an outcome.</summary>
internal static class PlainItems
{
    private const string OmittedError = "The error was omitted, because a request with it could not be delivered.";

    private static readonly NewLogLine[] Notice =
    [
        new("Log lines or progress were omitted, because a request with them could not be delivered.") { Level = "warning" },
    ];

    /// <summary>Returns the item with less text, or null if there is nothing more to remove.</summary>
    public static object? Reduce(object? item) =>
        item switch
        {
            Ack ack when HasLines(ack.Logs) => ack with { Logs = Notice },
            Reschedule again when HasLines(again.Logs) => again with { Logs = Notice },
            Extend extend when HasLines(extend.Logs) || extend.Progress is not null => extend with
            {
                Logs = Notice,
                Progress = null,
            },
            Release { Reason: not null } release => release with { Reason = null },
            Nack nack when HasLines(nack.Logs) => nack with { Logs = Notice },
            Nack { Error: not (null or OmittedError) } nack => nack with { Error = OmittedError },
            _ => null,
        };

    private static bool HasLines(IReadOnlyList<NewLogLine>? logs) => logs is not null && !ReferenceEquals(logs, Notice);
}
