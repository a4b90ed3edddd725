using System.Diagnostics;
using RaftQueue.Commands;

namespace RaftQueue.Dev;

/// <summary>
/// A node that runs as a child process. Its standard input is a pipe that this process holds open. When this process exits for
/// any reason, the node sees the end of its input and stops.
/// </summary>
internal sealed class NodeProcess : IDisposable
{
    private const int MaxTailLines = 20;

    private readonly Process _process;
    private readonly Queue<string> _tail = new();
    private readonly Task _printed;

    private NodeProcess(int node, Process process, string logFile)
    {
        Node = node;
        _process = process;
        _printed = PrintAsync(NodeLog.Append(logFile));
    }

    public int Node { get; }

    public int ProcessId => _process.Id;

    /// <summary>Gets the last lines that the node printed.</summary>
    public IReadOnlyList<string> Tail
    {
        get
        {
            lock (_tail)
                return [.. _tail];
        }
    }

    public static NodeProcess Start(DevFiles files, int node)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // When run as `dotnet raftqueue.dll`, the executable is dotnet and the program must be its first argument.
        if (Path.GetFileNameWithoutExtension(start.FileName) == "dotnet")
            start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, "raftqueue.dll"));
        foreach (string argument in (string[])["serve", .. files.ServeArguments(node), ServeCommand.StopWithInput])
            start.ArgumentList.Add(argument);
        Process process = Process.Start(start) ?? throw new IOException($"{start.FileName} did not start.");
        return new NodeProcess(node, process, files.LogFile(node));
    }

    /// <summary>
    /// Waits for the node to exit and returns its exit code, which is 128 plus the signal number if a signal terminated it.
    /// </summary>
    public async Task<int> WaitForExitAsync()
    {
        await _process.WaitForExitAsync();
        await _printed;
        return _process.ExitCode;
    }

    /// <summary>Requests a graceful stop. The node transfers leadership, completes in-flight requests, and exits.</summary>
    public void RequestStop()
    {
        try
        {
            _process.StandardInput.Close();
        }
        catch (IOException) when (_process.HasExited)
        {
            // The node has already exited.
        }
    }

    public void Kill()
    {
        if (!_process.HasExited)
            _process.Kill();
    }

    public void Dispose() => _process.Dispose();

    private async Task PrintAsync(NodeLog log)
    {
        using (log)
        {
            await Task.WhenAll(CopyAsync(_process.StandardOutput, log), CopyAsync(_process.StandardError, log));
        }
    }

    private async Task CopyAsync(StreamReader reader, NodeLog log)
    {
        while (await reader.ReadLineAsync() is { } line)
        {
            lock (_tail)
            {
                _tail.Enqueue(line);
                if (_tail.Count > MaxTailLines)
                    _tail.Dequeue();
            }

            log.Write(line);
        }
    }
}
