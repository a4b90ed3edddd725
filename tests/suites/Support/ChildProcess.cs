using System.Collections.Concurrent;
using CliWrap;

namespace RaftQueue.Suites.Support;

/// <summary>A process of a <see cref="Sandbox"/>. Disposing of it kills it with its descendants.</summary>
public sealed class ChildProcess : IDisposable
{
    private readonly ConcurrentQueue<(string Text, bool IsError)> _lines = new();
    private readonly CancellationTokenSource _kill = new();
    private readonly CommandTask<CommandResult> _execution;

    public ChildProcess(Command command, string description)
    {
        Description = description;
        _execution = command
            .WithValidation(CommandResultValidation.None)
            .WithStandardOutputPipe(PipeTarget.ToDelegate(line => _lines.Enqueue((line, false))))
            .WithStandardErrorPipe(PipeTarget.ToDelegate(line => _lines.Enqueue((line, true))))
            .ExecuteAsync(_kill.Token);
    }

    public string Description { get; }

    public int Id => _execution.ProcessId;

    public bool HasExited => _execution.Task.IsCompleted;

    /// <summary>The lines of standard output so far.</summary>
    public string[] Output => [.. _lines.Where(line => !line.IsError).Select(line => line.Text)];

    /// <summary>The lines of standard error so far.</summary>
    public string[] Errors => [.. _lines.Where(line => line.IsError).Select(line => line.Text)];

    /// <summary>Both streams so far.</summary>
    public string Log => string.Join('\n', _lines.Select(line => line.Text));

    /// <summary>Sends a signal such as "STOP". The process may have exited already.</summary>
    public static void Signal(int id, string signal) =>
        Cli.Wrap("kill")
            .WithArguments(["-s", signal, $"{id}"])
            .WithValidation(CommandResultValidation.None)
            .ExecuteAsync()
            .Task.Wait();

    public void Signal(string signal)
    {
        if (!HasExited)
            Signal(Id, signal);
    }

    /// <summary>Returns the exit code. Fails if the process is still running after the timeout, by default 15 minutes.</summary>
    public int Wait(TimeSpan? timeout = null)
    {
        if (!_execution.Task.Wait(timeout ?? TimeSpan.FromMinutes(15)))
            Assert.Fail($"The process has not exited.\n{this}");
        return _execution.Task.Result.ExitCode;
    }

    public ChildProcess AssertExit(int expected)
    {
        if (Wait() != expected)
            Assert.Fail($"The exit code is {Wait()} instead of {expected}.\n{this}");
        return this;
    }

    /// <summary>Sends a signal, and returns the exit code.</summary>
    public int Stop(string signal = "TERM")
    {
        Signal(signal);
        return Wait(TimeSpan.FromMinutes(2));
    }

    public void Dispose()
    {
        _kill.Cancel();
        Task.WaitAny([_execution.Task], TimeSpan.FromMinutes(1));
        _kill.Dispose();
    }

    public override string ToString() =>
        string.Join(
            "\n    ",
            _lines
                .TakeLast(20)
                .Select(line => line.Text)
                .Prepend($"$ {Description}")
                .Select(line => line.Length > 400 ? $"{line[..400]}…" : line)
        );
}
