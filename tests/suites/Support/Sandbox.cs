using System.Globalization;
using CliWrap;
using Xunit.Sdk;

namespace RaftQueue.Suites.Support;

/// <summary>Owns a temporary directory, and processes that start in the repository's root.</summary>
/// <remarks>
/// A command is an interpolated string, which no shell reads. Only its literal white space separates arguments, so values need no
/// quotes. An array adds several arguments, and <c>NAME=VALUE</c> before the program sets an environment variable.
/// </remarks>
public class Sandbox : IDisposable
{
    private static readonly HashSet<string> Built = new(StringComparer.Ordinal);

    private readonly List<ChildProcess> _processes = [];
    private readonly Stack<Action> _cleanups = [];

    public static string Root { get; } = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../.."));

    public Scratch Scratch { get; } = new();

    /// <summary>The environment variables of later commands. Those of the test runner would disturb a nested build.</summary>
    public IDictionary<string, string?> Variables { get; } =
        Environment
            .GetEnvironmentVariables()
            .Keys.Cast<string>()
            .Where(name =>
                name.Contains("MSBUILD", StringComparison.OrdinalIgnoreCase)
                || name.StartsWith("VSTEST", StringComparison.Ordinal)
            )
            .ToDictionary(name => name, string? (_) => null, StringComparer.Ordinal);

    /// <summary>The running processes and the latest finished ones.</summary>
    public IEnumerable<ChildProcess> Recent => _processes.Where((process, i) => !process.HasExited || i >= _processes.Count - 8);

    /// <summary>Every command so far, with its complete output.</summary>
    public IEnumerable<string> Transcript => _processes.Select(process => $"$ {process.Description}\n{process.Log}");

    public static string ReadSource(string path) => File.ReadAllText(Path.Combine(Root, path));

    /// <summary>Repeats an assertion until it passes, and reports its last failure after the timeout.</summary>
    public static void Eventually(Action assertion, int timeoutSeconds = 120)
    {
        long deadlineMs = Environment.TickCount64 + (timeoutSeconds * 1_000);
        while (true)
        {
            try
            {
                assertion();
                return;
            }
            catch (Exception exception)
                when (exception is XunitException or HttpRequestException && Environment.TickCount64 < deadlineMs)
            {
                Thread.Sleep(200);
            }
        }
    }

    public ChildProcess Start(FormattableString command, PipeSource? input = null)
    {
        string[] words = [.. command.Format.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).SelectMany(Expand)];
        // .NET ignores SIGPIPE, which its children would inherit.
        Command wrapped = Cli.Wrap("env")
            .WithArguments(["--default-signal", .. words])
            .WithWorkingDirectory(Root)
            .WithEnvironmentVariables(Variables.AsReadOnly())
            .WithStandardInputPipe(input ?? PipeSource.Null);
        _processes.Add(new ChildProcess(wrapped, string.Join(' ', words)));
        return _processes[^1];

        string[] Expand(string word) =>
            word is ['{', .. var inner, '}']
            && int.TryParse(inner, CultureInfo.InvariantCulture, out int index)
            && command.GetArgument(index) is string[] many
                ? many
                : [string.Format(CultureInfo.InvariantCulture, word, command.GetArguments())];
    }

    /// <summary>Runs a command that must succeed, and returns its standard output without the final line break.</summary>
    public string Run(FormattableString command, string input = "") =>
        string.Join('\n', Start(command, PipeSource.FromString(input)).AssertExit(0).Output);

    /// <summary>Fails with the names of all missing prerequisites.</summary>
    /// <param name="prerequisites">Separated by spaces: "root", programs, and modules in the form "python3-NAME".</param>
    public void Require(string prerequisites)
    {
        Assert.True(OperatingSystem.IsLinux(), "Missing prerequisites: Linux.");
        string[] missing = [.. prerequisites.Split(' ', StringSplitOptions.RemoveEmptyEntries).Where(name => !Has(name))];
        Assert.True(missing.Length == 0, $"Missing prerequisites: {string.Join(", ", missing)}. See tests/README.md.");
    }

    public bool Has(string prerequisite) =>
        prerequisite.Split('-') switch
        {
            ["root"] => Environment.IsPrivilegedProcess,
            ["python3", var module] => Start($"/usr/bin/python3 -c {$"import {module}"}").Wait() == 0,
            _ => SearchPath.Split(':').Any(directory => File.Exists(Path.Combine(directory, prerequisite))),
        };

    public void AddToPath(string directory) => Variables["PATH"] = $"{directory}:{SearchPath}";

    /// <summary>Builds a project once for all tests, and returns its output directory.</summary>
    public string Build(string project)
    {
        // A build server would outlive the command, and keep its output open.
        if (!Built.Contains(project))
            Run($"MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false tests/scripts/build.sh {project}");
        Built.Add(project);
        return Path.Combine(Root, project, "bin/Release/net11.0");
    }

    /// <summary>Writes a temporary file, and returns its path.</summary>
    public string Write(string name, string content)
    {
        File.WriteAllText(Scratch.Path(name), content);
        return Scratch.Path(name);
    }

    /// <summary>Registers an action that runs after the processes were killed.</summary>
    public void Defer(Action cleanup) => _cleanups.Push(cleanup);

    public virtual void Dispose()
    {
        _processes.ForEach(process => process.Dispose());
        _processes.Clear();
        while (_cleanups.TryPop(out Action? cleanup))
            cleanup();
        Scratch.Dispose();
        GC.SuppressFinalize(this);
    }

    private string SearchPath =>
        Variables.TryGetValue("PATH", out string? path) ? path! : Environment.GetEnvironmentVariable("PATH")!;
}
