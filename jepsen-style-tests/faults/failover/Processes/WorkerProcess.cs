using System.Diagnostics;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>One process of the application's workers. All of them append their events to one file.</summary>
/// <param name="start">Starts the application with the given shell redirections and arguments.</param>
internal sealed class WorkerProcess(Func<string, string[], Process> start, string eventFile, string logFile) : IManagedProcess
{
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(30);

    private Process? _process;

    public bool IsRunning => _process is { HasExited: false };

    public string LogFile => logFile;

    public void Start()
    {
        _process?.Dispose();
        _process = start($">>'{eventFile}' 2>>'{logFile}'", ["work", string.Join(',', Queues.All), $"{Queues.LeaseMs}"]);
    }

    public void Send(int signal) => Signals.Send(_process!.Id, signal);

    public int WaitForExit() =>
        _process!.WaitForExit(ExitTimeout)
            ? _process.ExitCode
            : throw new IOException($"A worker did not exit within {ExitTimeout.TotalSeconds} s; see {logFile}.");

    public void Dispose()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }
}
