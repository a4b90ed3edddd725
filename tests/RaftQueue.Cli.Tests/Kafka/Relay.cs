using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftQueue.Kafka.Tests;

/// <summary>Runs the built <c>raftqueue-kafka</c> command as a separate process.</summary>
internal sealed class Relay : IDisposable
{
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _output = new();
    private volatile bool _hasOutputEnded; // The process can exit before its last lines have been read.

    public Relay(LocalCluster cluster, params string[] arguments)
    {
        _process = Run.StartProgram(Path.Combine(AppContext.BaseDirectory, "raftqueue-kafka"), cluster.Environment, arguments);
        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is null)
                _hasOutputEnded = true;
            else
                _output.Enqueue(line.Data);
        };
        _process.BeginErrorReadLine();
    }

    public async Task WaitForOutputAsync(string text)
    {
        try
        {
            await Run.UntilAsync("the relay logs the text", () => Task.FromResult(Count(text) > 0 || _hasOutputEnded));
        }
        finally
        {
            Assert.True(Count(text) > 0, $"The relay never logged '{text}'. Its output was:\n{string.Join('\n', _output)}");
        }
    }

    public int Count(string text) => _output.Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Sends a signal, waits for the process to exit, and returns its exit code.</summary>
    public Task<int> StopAsync(int signal)
    {
        Run.Signal(_process.Id, signal);
        return Run.ExitAsync(_process);
    }

    public Task<int> ExitAsync() => Run.ExitAsync(_process);

    public void Dispose()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.Dispose();
    }
}
