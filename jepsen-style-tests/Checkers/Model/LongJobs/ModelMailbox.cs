using System.Text;
using System.Text.Json;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The messages of one job. Those of each name are numbered from 0.</summary>
public sealed class ModelMailbox
{
    // The latest messages with keys that reschedules have dropped, which a sender may still repeat.
    private readonly List<Message> _dropped = [];

    public sealed record Position(string Name, int Index)
    {
        public static Position? Of(MessagePosition? position) =>
            position is null ? null : new(Encoding.UTF8.GetString(position.Name), position.Index);

        public MessagePosition Encoded() => new(Encoding.UTF8.GetBytes(Name), Index);

        public override string ToString() => $"{Name} #{Index}";
    }

    public sealed record Message(Position At, long SentAtMs, string? Payload, string? Key = null);

    /// <summary>The messages in the order in which they were sent.</summary>
    public List<Message> Messages { get; } = [];

    /// <summary>The message for which the job was released, until the job is leased or finishes.</summary>
    public Position? Awaited { get; set; }

    public bool HasMessages => Messages.Count > 0;

    /// <summary>Whether a sender or the handler relies on the job's id, so that a copy cannot take its place.</summary>
    public bool IsInUse => HasMessages || _dropped.Count > 0 || Awaited is not null;

    public Position Next(string name) => new(name, Messages.Count(message => message.At.Name == name));

    public Message? SentWith(string? key) => key is null ? null : Messages.Concat(_dropped).FirstOrDefault(one => one.Key == key);

    public bool HasRoomFor(string? payload) =>
        Messages.Count < JobLimits.MaxMessages
        && Messages.Select(one => one.Payload).Append(payload).Sum(text => Encoding.UTF8.GetByteCount(text ?? ""))
            <= JobLimits.MaxMailboxBytes;

    /// <summary>Returns false, and awaits nothing, if the message has already arrived.</summary>
    public bool TryAwait(Position position)
    {
        bool isMissing = Next(position.Name).Index <= position.Index;
        if (isMissing)
            Awaited = position;
        return isMissing;
    }

    /// <summary>Drops each name's messages before a position, and numbers the others from 0 again.</summary>
    public void DropRead(IReadOnlyList<Position> firstUnread)
    {
        List<Message> renumbered = Messages.ConvertAll(one => one with { At = one.At with { Index = one.At.Index - Read(one) } });
        _dropped.AddRange(Messages.Where(one => one.Key is not null && one.At.Index < Read(one)));
        _dropped.RemoveRange(0, Math.Max(0, _dropped.Count - JobLimits.MaxMessages));
        Messages.Clear();
        Messages.AddRange(renumbered.Where(one => one.At.Index >= 0));

        int Read(Message message) => firstUnread.LastOrDefault(first => first.Name == message.At.Name)?.Index ?? 0;
    }

    public void Clear()
    {
        Messages.Clear();
        _dropped.Clear();
        Awaited = null;
    }

    /// <summary>Returns the messages after the last one of their name that a resume state records as read.</summary>
    /// <param name="includesSkipped">Whether a skipped message is unread. Otherwise, it counts as read.</param>
    public List<Message> Unread(string? resumeState, bool includesSkipped)
    {
        if (!HasMessages)
            return [];
        using JsonDocument state = JsonDocument.Parse(resumeState ?? "null");
        ILookup<bool, Position> byIsUnread = (
            from receives in Members(state.RootElement)
            where receives.Name == "receives"
            from receive in Members(receives.Value)
            from name in Members(receive.Value)
            where name is { Name: "message", Value.ValueKind: JsonValueKind.String }
            from index in Members(receive.Value)
            where index is { Name: "index" or "skipped", Value.ValueKind: JsonValueKind.Number }
            select (IsUnread: includesSkipped && index.Name == "skipped", At: PositionOf(name, index))
        ).ToLookup(each => each.IsUnread, each => each.At);
        return Messages.FindAll(one =>
            byIsUnread[true].Contains(one.At)
            || !byIsUnread[false].Any(last => last.Name == one.At.Name && last.Index >= one.At.Index)
        );

        static Position PositionOf(JsonProperty name, JsonProperty index) => new(name.Value.GetString()!, index.Value.GetInt32());
    }

    /// <summary>Returns the line that an ack adds to the log of a job with these unread messages.</summary>
    internal static ModelLog.Line WarningOf(List<Message> unread) =>
        new(
            $"The job succeeded with {unread.Count} unread message{(unread.Count == 1 ? "" : "s")}. "
                + $"The first is \"{unread[0].At.Name}\" #{unread[0].At.Index}.",
            Level: "warning"
        );

    private static List<JsonProperty> Members(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object ? [.. value.EnumerateObject()] : [];
}
