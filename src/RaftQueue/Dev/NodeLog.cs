using System.Text;

namespace RaftQueue.Dev;

/// <summary>
/// Writes a node's output to a file next to its data directory. If the disk is full, lines are dropped but the node keeps
/// running, and the next successful write reports how many lines are missing. Thread-safe.
/// </summary>
internal sealed class NodeLog(Stream file) : IDisposable
{
    private readonly Lock _lock = new();
    private long _missing;

    public static NodeLog Append(string path) =>
        new(new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0));

    public void Write(string line)
    {
        lock (_lock)
        {
            string gap = _missing == 0 ? "" : $"\n({_missing} lines are missing: they could not be written)\n";
            try
            {
                file.Write(Encoding.UTF8.GetBytes($"{gap}{line}\n"));
                _missing = 0;
            }
            catch (IOException)
            {
                _missing++;
            }
        }
    }

    public void Dispose() => file.Dispose();
}
