using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Runs the built <c>raftqueue</c> command in its own process, as a user would.</summary>
public static partial class Run
{
    public const int SigHup = 1;
    public const int SigInt = 2;
    public const int SigKill = 9;
    public const int SigTerm = 15;
    public const int SigCont = 18;
    public const int SigStop = 19;

    /// <summary>Far longer than any step takes. It only keeps a broken build from hanging forever.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(90);

    private static readonly Lock StartLock = new();

    /// <summary>
    /// The directory of the program under test. CI points to the native executable, which is what users run.
    /// </summary>
    private static readonly string ProgramDirectory = Environment.GetEnvironmentVariable("RAFTQUEUE_PUBLISHED")
        ?? AppContext.BaseDirectory;

    public static readonly string Binary = Path.Combine(ProgramDirectory, "raftqueue");

    public sealed record Result(int Code, string Output, string Error)
    {
        public string[] Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

        public string[] ErrorLines => Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);

        /// <summary>Asserts that the command succeeded and returns its output.</summary>
        public string Ok()
        {
            Assert.True(Code == 0, $"exit code {Code}\n{Output}\n{Error}");
            return Output.TrimEnd('\n');
        }
    }

    public static Process Start(IReadOnlyDictionary<string, string>? environment, params string[] arguments) =>
        StartProgram(Binary, environment, arguments);

    public static Process StartIn(string directory, params string[] arguments) =>
        StartProgram(Binary, environment: null, arguments, directory);

    public static Process StartProgram(
        string program,
        IReadOnlyDictionary<string, string>? environment,
        string[] arguments,
        string directory = ""
    )
    {
        var start = new ProcessStartInfo(program)
        {
            WorkingDirectory = directory,
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string argument in arguments)
            start.ArgumentList.Add(argument);
        foreach ((string name, string value) in environment ?? new Dictionary<string, string>())
            start.Environment[name] = value;
        lock (StartLock)
            return Process.Start(start)!;
    }

    /// <summary>A child keeps this process's sockets open, and so their ports, until it has started.</summary>
    public static void WhileNoProcessStarts(Action action)
    {
        lock (StartLock)
            action();
    }

    /// <summary>Runs a bash script with <c>raftqueue</c> on its PATH.</summary>
    public static Task<Result> ShellAsync(IReadOnlyDictionary<string, string> environment, string script)
    {
        var found = new Dictionary<string, string>(environment)
        {
            ["PATH"] = $"{ProgramDirectory}:{Environment.GetEnvironmentVariable("PATH")}",
        };
        return ToEndAsync(StartProgram("bash", found, ["-c", script]), input: null);
    }

    public static Task<Result> ToEndAsync(
        IReadOnlyDictionary<string, string>? environment,
        string? input,
        params string[] arguments
    ) => ToEndAsync(Start(environment, arguments), input);

    private static async Task<Result> ToEndAsync(Process started, string? input)
    {
        using Process process = started;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        if (input is not null)
            await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await ExitAsync(process);
        return new Result(process.ExitCode, await output, await error);
    }

    public static Task<Result> ToEndAsync(params string[] arguments) => ToEndAsync(environment: null, input: null, arguments);

    /// <summary>Waits for the process to exit. If it does not, kills it and fails the test.</summary>
    public static async Task<int> ExitAsync(Process process)
    {
        using var timeout = new CancellationTokenSource(DefaultTimeout);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            return process.ExitCode;
        }
        catch (OperationCanceledException exception)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"Process {process.Id} did not exit.", exception);
        }
    }

    public static void Signal(int process, int signal) => Assert.Equal(0, Kill(process, signal));

    public static bool IsAlive(int process) => Kill(process, 0) == 0 && !IsZombie(process);

    public static async Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        long end = Environment.TickCount64 + (long)DefaultTimeout.TotalMilliseconds;
        while (!await condition())
        {
            if (Environment.TickCount64 > end)
                throw new TimeoutException($"Timed out waiting until {what}.");
            await Task.Delay(50);
        }
    }

    private static bool IsZombie(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/stat").Split(')')[^1].TrimStart().StartsWith('Z');
        }
        catch (IOException)
        {
            return true;
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);
}
