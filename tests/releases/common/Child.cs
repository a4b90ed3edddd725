using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftQueue.Releases;

/// <summary>A node, a worker or a build. Disposing of it kills it with SIGKILL.</summary>
internal sealed class Child : IDisposable
{
    private readonly ConcurrentQueue<string> _output = new();
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly Process _process;

    public Child(string[] command, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Remove("RAFTQUEUE_TOKEN_FILE");
        foreach ((string name, string value) in variables)
            start.Environment[name] = value;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Add(_output, line.Data);
        _process.ErrorDataReceived += (_, line) => Add(_errors, line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The lines of standard output, which are complete after <see cref="Kill"/>.</summary>
    public string[] Output => [.. _output];

    public string Log => string.Join('\n', _output.Concat(_errors));

    /// <summary>Runs a command that must succeed.</summary>
    public static void Run(params string[] command)
    {
        using var child = new Child(command);
        child._process.WaitForExit();
        if (child._process.ExitCode != 0)
            throw new InvalidOperationException($"{string.Join(' ', command)} failed:\n{child.Log}");
    }

    public void RequireRunning()
    {
        if (!_process.HasExited)
            return;
        _process.WaitForExit();
        throw new InvalidOperationException($"{_process.StartInfo.FileName} has exited:\n{Log}");
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private static void Add(ConcurrentQueue<string> lines, string? line)
    {
        if (line is not null)
            lines.Enqueue(line);
    }
}
