using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Stores the messages of jobs, and counts them toward their queues. No job record refers to its mailbox, so a job without
/// messages does not grow, and these methods leave the caller's copy of a job valid.
/// </summary>
/// <param name="tree">
/// One entry per <see cref="Mailbox"/>: the job's sequence, and the two halves of the blob's reference.
/// </param>
internal sealed class Mailboxes(ShardState state, OrderedTree tree)
{
    /// <summary>Whether no job has a mailbox, which saves every job the access to the tree.</summary>
    public bool IsEmpty { get; private set; } = tree.Count == 0;

    public bool Exists(in JobRecord job) => !BlobOf(job).IsNone;

    public bool HasMessages(in JobRecord job) => Find(job) is { Entries.Count: > 0 };

    /// <summary>Returns whether the job cannot start over, because that would delete or reuse its messages silently.</summary>
    public bool LacksChoice(in JobRecord job, MessageChoice choice) =>
        state.Gates.RequiresMessageChoice && choice == MessageChoice.None && HasMessages(job);

    /// <summary>Without a deletion, the keys of messages that a reschedule has dropped still reveal duplicates.</summary>
    public void StartOver(in JobRecord job, MessageChoice choice)
    {
        if (choice == MessageChoice.Delete || !state.Gates.RequiresMessageChoice)
            Delete(job);
    }

    public Mailbox? Find(in JobRecord job) =>
        BlobOf(job) is { IsNone: false } blob ? Mailbox.Read(state.Jobs.ReadBlob(blob)) : null;

    /// <summary>Returns a nonzero hash of a message's name or key, whose collisions no client can predict.</summary>
    public ulong HashOf(ReadOnlySpan<byte> text) => StableHash.Hash64(text, state.Root.HashSeed, 0) | 1;

    public long BytesOf(in JobRecord job) =>
        Find(job) is { } mailbox ? BlobOf(job).Length + mailbox.Entries.Sum(entry => entry.Content.Length) : 0;

    public void Append(in JobRecord job, Mailbox mailbox, scoped in MessageView message, ulong keyHash)
    {
        using var encoded = new PooledBuffer();
        message.WriteStored(new MessagePackWriter(encoded));
        BlobRef content = Store(job, encoded.WrittenSpan);
        mailbox.Entries.Add(new Mailbox.Entry(HashOf(message.Name), keyHash, content, message.Index, message.Payload.Length));
        Save(job, mailbox);
    }

    /// <summary>Records that a job awaits a message. Returns false, and records nothing, if the message exists.</summary>
    public bool TryAwait(in JobRecord job, MessagePosition message)
    {
        Mailbox mailbox = Find(job) ?? new Mailbox();
        if (mailbox.CountOf(HashOf(message.Name)) > message.Index)
            return false;
        mailbox.Awaited = message;
        Save(job, mailbox);
        return true;
    }

    /// <summary>Returns whether the job has awaited a message until now.</summary>
    public bool StopAwaiting(in JobRecord job)
    {
        if (Find(job) is not { Awaited: not null } mailbox)
            return false;
        mailbox.Awaited = null;
        Save(job, mailbox);
        return true;
    }

    /// <summary>Drops each name's messages before a position, and numbers the others from 0 again.</summary>
    public void DropRead(in JobRecord job, IReadOnlyList<MessagePosition> firstUnread)
    {
        if (Find(job) is not { } mailbox)
            return;
        var readCounts = new Dictionary<ulong, int>();
        foreach (MessagePosition position in firstUnread)
            readCounts[HashOf(position.Name)] = position.Index;
        Mailbox.Entry[] entries = [.. mailbox.Entries];
        mailbox.Entries.Clear();
        foreach (Mailbox.Entry entry in entries)
        {
            int index = entry.Index - readCounts.GetValueOrDefault(entry.NameHash);
            if (index >= 0)
            {
                mailbox.Entries.Add(entry with { Index = index });
                continue;
            }

            Free(job, entry.Content);
            if (entry.KeyHash != 0)
                mailbox.Dropped.Add(entry with { Content = BlobRef.None });
        }

        mailbox.Dropped.RemoveRange(0, Math.Max(0, mailbox.Dropped.Count - JobLimits.MaxMessages));
        Save(job, mailbox);
    }

    public void Delete(in JobRecord job)
    {
        if (Find(job) is not { } mailbox)
            return;
        foreach (Mailbox.Entry entry in mailbox.Entries)
            Free(job, entry.Content);
        Save(job, new Mailbox());
    }

    /// <summary>
    /// Writes a job's messages from an index on as consecutive <see cref="MessageView"/> values. An empty name selects all names.
    /// Returns false if there is no such job.
    /// </summary>
    public bool TryWrite(in JobId id, MessagePosition from, PooledBuffer into)
    {
        state.Pages.BeginStep();
        if (!state.TryFind(id, out JobRecord job))
            return false;
        ulong nameHash = HashOf(from.Name);
        foreach (Mailbox.Entry entry in Find(job)?.Entries ?? [])
        {
            if (entry.Index < from.Index || (from.Name.Length > 0 && entry.NameHash != nameHash))
                continue;
            new MessagePackWriter(into).WriteInt64(entry.Index);
            into.Write(state.Jobs.ReadBlob(entry.Content));
        }

        return true;
    }

    public void Save(in JobRecord job, Mailbox mailbox)
    {
        if (BlobOf(job) is { IsNone: false } previous)
        {
            tree.Remove(EntryOf(job, previous));
            Free(job, previous);
        }

        if (!mailbox.IsEmpty)
        {
            using var encoded = new PooledBuffer();
            mailbox.Write(new MessagePackWriter(encoded));
            tree.Insert(EntryOf(job, Store(job, encoded.WrittenSpan)));
        }

        IsEmpty = tree.Count == 0;
    }

    private BlobRef Store(in JobRecord job, ReadOnlySpan<byte> bytes)
    {
        state.Bytes.Add(job, bytes.Length);
        return state.Jobs.Blobs.Write(bytes);
    }

    private void Free(in JobRecord job, BlobRef blob)
    {
        state.Entry.Work.AddSteps(1);
        state.Bytes.Add(job, -blob.Length);
        state.Jobs.FreeBlob(blob);
    }

    private BlobRef BlobOf(in JobRecord job) =>
        !IsEmpty
        && EntryOf(job, BlobRef.None) is var start
        && tree.TryNext(start, out TreeEntry next)
        && next.Major == start.Major
            ? new BlobRef(((ulong)next.Minor << 32) | (ulong)next.Value)
            : BlobRef.None;

    private static TreeEntry EntryOf(in JobRecord job, BlobRef blob) =>
        new(Dependencies.Key(job.Sequence), (long)(blob.Value >> 32), (uint)blob.Value);
}
