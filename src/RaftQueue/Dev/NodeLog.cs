using System.Text;
using RaftQueue.Output;

namespace RaftQueue.Dev;

/// <summary>
/// Writes a node's output to a file next to its data directory. If the disk is full, lines are dropped but the node keeps
/// running, and the next successful write reports how many lines are missing. Thread-safe.
/// </summary>
internal sealed class NodeLog(Stream file) : IDisposable
{
    private readonly Lock _lock = new();
    private long _missing;

    /// <summary>Opens the log of an earlier run, or creates a new one. A symbolic link is replaced, not followed.</summary>
    public static NodeLog Append(string path) =>
        new(
            PrivateFile.ExistsWithoutLink(path)
                ? new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0)
                : PrivateFile.Create(path)
        );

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
