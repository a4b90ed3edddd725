using System.Collections.Concurrent;
using RaftQueue.Primitives;

namespace RaftQueue.Testing;

/// <summary>A disk in managed memory that never fails and is never full.</summary>
internal sealed class MemoryDisk : IDisk
{
    private readonly ConcurrentDictionary<string, MemoryFile> _files = new(StringComparer.Ordinal);

    public IDiskFile Open(string path, bool create) => create ? _files.GetOrAdd(path, _ => new MemoryFile()) : _files[path];

    public bool FileExists(string path) => _files.ContainsKey(path);

    public IReadOnlyList<string> ListFiles(string directory) =>
        [
            .. _files
                .Keys.Where(path => Path.GetDirectoryName(path) == directory)
                .Select(path => Path.GetFileName(path))
                .Order(StringComparer.Ordinal),
        ];

    public void Rename(string from, string to)
    {
        _files[to] = _files[from];
        Delete(from);
    }

    public void Delete(string path) => _files.TryRemove(path, out _);

    public long FreeBytes(string path) => 1L << 40;

    public void CreateDirectory(string path) { }

    public void SyncDirectory(string path) { }
}
