using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Marks a job that succeeds with unread messages, and warns in its log. A worker cannot, because a message may arrive just
/// before its ack. But it stores each receive before the handler continues, so the resume state shows which messages were read:
/// <c>{ "receives": { NAME: { "message": "paid", "index": 1, "skipped": 0 } } }</c>. A state of any other form has read none.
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
        Dictionary<ulong, int> lastRead = [];
        HashSet<(ulong NameHash, int Index)> skipped = [];
        foreach ((ulong name, int index, int skippedIndex) in ReadReceives(_jobs.ReadBlob(_jobs.Run.ResumeState)))
        {
            int last = _state.Gates.KeepsSkippedMessages ? index : Math.Max(index, skippedIndex);
            lastRead[name] = Math.Max(last, lastRead.GetValueOrDefault(name, -1));
            if (_state.Gates.KeepsSkippedMessages)
                skipped.Add((name, skippedIndex));
        }

        List<Mailbox.Entry> unread = entries.FindAll(entry =>
            entry.Index > lastRead.GetValueOrDefault(entry.NameHash, -1) || skipped.Contains((entry.NameHash, entry.Index))
        );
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

    private List<Receive> ReadReceives(ReadOnlySpan<byte> json)
    {
        List<Receive> receives = [];
        _entry.Work.AddParsed(json.Length);
        try
        {
            var reader = new Utf8JsonReader(json, PointerResolver.ReaderOptions);
            if (json.IsEmpty || !reader.Read() || reader.TokenType != JsonTokenType.StartObject)
                return receives;
            for (; NextMember(ref reader, out ReadOnlySpan<byte> section); reader.Skip())
            {
                if (!section.SequenceEqual("receives"u8) || reader.TokenType != JsonTokenType.StartObject)
                    continue;
                for (; NextMember(ref reader, out _); reader.Skip())
                {
                    if (reader.TokenType == JsonTokenType.StartObject && ReadReceive(ref reader) is { NameHash: not 0 } receive)
                        receives.Add(receive);
                }
            }
        }
        catch (JsonException)
        {
            receives.Clear(); // States are validated earlier, but applying an entry must never fail.
        }

        _strings.Trim();
        return receives;
    }

    private Receive ReadReceive(ref Utf8JsonReader reader)
    {
        var receive = new Receive(NameHash: 0, Index: -1, Skipped: -1);
        for (; NextMember(ref reader, out ReadOnlySpan<byte> field); reader.Skip())
        {
            bool isName = field.SequenceEqual("message"u8) && reader.TokenType == JsonTokenType.String;
            if (isName && _strings.TryDecode(ref reader, out ReadOnlySpan<byte> name))
                receive.NameHash = _state.Mailboxes.HashOf(name);
            if (reader.TokenType != JsonTokenType.Number || !reader.TryGetInt32(out int index))
                continue;
            if (field.SequenceEqual("index"u8))
                receive.Index = Math.Max(receive.Index, index);
            else if (field.SequenceEqual("skipped"u8))
                receive.Skipped = Math.Max(receive.Skipped, index);
        }

        return receive;
    }

    /// <summary>Moves to the value of an object's next member. The name is not unescaped.</summary>
    private static bool NextMember(scoped ref Utf8JsonReader reader, out ReadOnlySpan<byte> name)
    {
        bool hasMember = reader.Read() && reader.TokenType == JsonTokenType.PropertyName;
        name = reader.ValueSpan;
        return hasMember && reader.Read();
    }

    /// <summary>The indexes of the message that a receive has read and of the last one that it has skipped, or -1.</summary>
    private record struct Receive(ulong NameHash, int Index, int Skipped);
}
