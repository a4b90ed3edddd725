using System.Formats.Tar;
using System.IO.Compression;

namespace RaftQueue.Releases;

/// <summary>Collects and compresses the files of a release, and writes them only if all are acceptable.</summary>
/// <param name="privateTexts">The paths and names of this machine, which no file may contain.</param>
internal sealed class SavedFiles(string[] privateTexts)
{
    private const int MaxBytes = 1_000_000;

    private readonly Dictionary<string, byte[]> _files = [];

    public void Add(string name, ReadOnlySpan<byte> content)
    {
        foreach (string text in privateTexts)
        {
            if (content.IndexOf(Encoding.UTF8.GetBytes(text)) is >= 0 and int at)
            {
                string excerpt = Encoding.UTF8.GetString(content[Math.Max(0, at - 100)..Math.Min(content.Length, at + 100)]);
                throw new InvalidOperationException($"{name} contains {text}: {excerpt}");
            }
        }

        byte[] compressed = new byte[MaxBytes];
        if (!BrotliEncoder.TryCompress(content, compressed, out int length, quality: 6, window: 24))
            throw new InvalidOperationException($"{name} exceeds {MaxBytes} bytes.");
        _files[name] = compressed[..length];
    }

    /// <summary>Adds an archive without the log's spare segments, which contain only zeros.</summary>
    public void AddDirectory(string name, string directory)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, leaveOpen: true))
        {
            // The nodes' copies of a file compress better next to each other.
            IEnumerable<string> paths = Directory
                .GetFiles(directory, "*", SearchOption.AllDirectories)
                .Where(path => Path.GetExtension(path) != ".spare")
                .Select(path => Path.GetRelativePath(directory, path))
                .OrderBy(path => path[path.IndexOf('/', StringComparison.Ordinal)..], StringComparer.Ordinal);
            foreach (string path in paths)
            {
                using FileStream content = File.OpenRead(Path.Combine(directory, path));
                writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, path) { DataStream = content });
            }
        }

        Add(name, archive.GetBuffer().AsSpan(0, (int)archive.Length));
    }

    public void WriteTo(string directory)
    {
        int total = _files.Values.Sum(content => content.Length);
        if (total > MaxBytes)
            throw new InvalidOperationException($"The files have {total} bytes, which exceeds {MaxBytes}.");
        Directory.CreateDirectory(directory);
        foreach ((string name, byte[] content) in _files)
            File.WriteAllBytes(Path.Combine(directory, name), content);
        Console.WriteLine($"Saved {total} bytes in {directory}.");
    }
}
