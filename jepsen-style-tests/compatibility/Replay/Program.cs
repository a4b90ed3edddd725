using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;

// Applies each log in a directory, and prints the hashes after every entry, because a later entry can erase a difference.
// ../logs.sh also compiles this file against the previous release, so it must use only members that both releases have.
using var lines = new StreamWriter(Console.OpenStandardOutput());
foreach (string path in Directory.GetFiles(args[0]).Order(StringComparer.Ordinal))
{
    ReadOnlySpan<byte> log = File.ReadAllBytes(path);
    using PageStore pages = PageStore.Create(new PageStoreOptions());
    using JobStore store = JobStore.Create(pages, HeaderOf(log).Shard);
    using var output = new ApplyOutput();
    while (!log.IsEmpty)
    {
        EntryHeader header = HeaderOf(log);
        ReadOnlySpan<byte> entry = log[..(EntryHeader.Size + header.Length)];
        log = log[entry.Length..];
        output.Clear();
        store.Apply(header, entry, output);
        lines.Write($"{Path.GetFileName(path)} entry {header.Index}: ");
        lines.Write($"results {store.StateHash:x16}, pages {pages.ComputeRootHash():x16}, commands");
        for (ReadOnlySpan<byte> rest = entry[EntryHeader.Size..]; CommandFrame.TryTake(ref rest, out CommandFrame frame); )
            lines.Write($" {(CommandType)frame.Type}");
        lines.WriteLine();
    }
}

static EntryHeader HeaderOf(ReadOnlySpan<byte> log) =>
    EntryHeader.TryRead(log, out EntryHeader header) ? header : throw new InvalidDataException("An entry's header is corrupt.");
