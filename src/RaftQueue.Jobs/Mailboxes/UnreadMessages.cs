using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Marks a job that succeeds with unread messages, and warns in its log. A worker cannot, because a message may arrive just
/// before its ack. But it stores each receive before the handler continues, so the resume state shows which messages were read:
/// <c>{ "receives": { NAME: { "message": "paid", "index" or "skipped": 0 } } }</c>. A state of any other form has read none.
/// </summary>
internal sealed class UnreadMessages(ShardState state) : JobStorePart(state)
{
    private readonly JobLogs _logs = new(state);
    private readonly PointerResolver _strings = new();

    /// <summary>The job's run data must be loaded, and still have the resume state.</summary>
    public void Record(ref JobRecord job)
    {
        if (_state.Mailboxes.Find(job) is not { Entries: [_, ..] entries } mailbox)
            return;
        Dictionary<ulong, int> lastRead = LastReadIndexes(_jobs.ReadBlob(_jobs.Run.ResumeState));
        List<Mailbox.Entry> unread = entries.FindAll(entry => entry.Index > lastRead.GetValueOrDefault(entry.NameHash, -1));
        if (unread is not [var first, ..])
            return;
        if (_state.Gates.KeepsUnreadMessages)
        {
            (job.HasUnreadMessages, mailbox.UnreadCount) = (true, unread.Count);
            _state.Mailboxes.Save(job, mailbox);
        }

        string count =
            unread.Count == 1
                ? "1 unread message"
                : string.Create(CultureInfo.InvariantCulture, $"{unread.Count} unread messages");
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The job succeeded with {count}. The first is \"{NameOf(first)}\" #{first.Index}."
        );
        using var lines = new PooledBuffer();
        var writer = new MessagePackWriter(lines);
        writer.WriteArrayHeader(1);
        new LogLine { Level = "warning"u8, Message = Encoding.UTF8.GetBytes(text) }.Write(writer);
        _logs.Append(job, lines.WrittenSpan, endsLease: true);
    }

    private string NameOf(Mailbox.Entry entry)
    {
        var reader = new MessagePackReader(_jobs.ReadBlob(entry.Content));
        Invariant.That(MessageView.TryReadStored(ref reader, out MessageView message), "a stored message can be decoded");
        return Encoding.UTF8.GetString(message.Name);
    }

    /// <summary>Returns the highest index that was read or skipped, by the hash of the message's name.</summary>
    private Dictionary<ulong, int> LastReadIndexes(ReadOnlySpan<byte> json)
    {
        Dictionary<ulong, int> lastRead = [];
        _entry.Work.AddParsed(json.Length);
        try
        {
            var reader = new Utf8JsonReader(json, PointerResolver.ReaderOptions);
            if (json.IsEmpty || !reader.Read() || reader.TokenType != JsonTokenType.StartObject)
                return lastRead;
            for (; NextMember(ref reader, out ReadOnlySpan<byte> section); reader.Skip())
            {
                if (!section.SequenceEqual("receives"u8) || reader.TokenType != JsonTokenType.StartObject)
                    continue;
                for (; NextMember(ref reader, out _); reader.Skip())
                {
                    if (
                        reader.TokenType == JsonTokenType.StartObject
                        && ReadReceive(ref reader) is (not 0 and var name, var index)
                    )
                        lastRead[name] = Math.Max(index, lastRead.GetValueOrDefault(name, -1));
                }
            }
        }
        catch (JsonException)
        {
            lastRead.Clear(); // States are validated earlier, but applying an entry must never fail.
        }

        _strings.Trim();
        return lastRead;
    }

    private (ulong NameHash, int LastIndex) ReadReceive(ref Utf8JsonReader reader)
    {
        (ulong nameHash, int last) = (0, -1);
        for (; NextMember(ref reader, out ReadOnlySpan<byte> field); reader.Skip())
        {
            bool isName = field.SequenceEqual("message"u8) && reader.TokenType == JsonTokenType.String;
            bool isIndex = field.SequenceEqual("index"u8) || field.SequenceEqual("skipped"u8);
            if (isName && _strings.TryDecode(ref reader, out ReadOnlySpan<byte> name))
                nameHash = _state.Mailboxes.HashOf(name);
            else if (isIndex && reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out int index))
                last = Math.Max(last, index);
        }

        return (nameHash, last);
    }

    /// <summary>Moves to the value of an object's next member. The name is not unescaped.</summary>
    private static bool NextMember(scoped ref Utf8JsonReader reader, out ReadOnlySpan<byte> name)
    {
        bool hasMember = reader.Read() && reader.TokenType == JsonTokenType.PropertyName;
        name = reader.ValueSpan;
        return hasMember && reader.Read();
    }
}
