using System.Reflection;

namespace RaftQueue.Suites.Support;

/// <summary>
/// A test with a sandbox of its own. Its output ends with its processes' output and the command that repeats it.
/// </summary>
public abstract class SuiteTest(ITestOutputHelper output) : Sandbox, IAsyncLifetime
{
    protected ITestOutputHelper Output => output;

    /// <summary>The environment variables that a repetition needs, followed by a space.</summary>
    protected string ReplayPrefix { get; set; } =
        Environment.GetEnvironmentVariable("RAFTQUEUE_PUBLISHED") is { } program ? $"RAFTQUEUE_PUBLISHED={program} " : "";

    // xunit 2 has no public API for the current test.
    protected ITestCase TestCase =>
        ((ITest)output.GetType().GetField("test", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(output)!).TestCase;

    public Task InitializeAsync()
    {
        SetUp();
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public override void Dispose()
    {
        output.WriteLine(string.Join('\n', Recent));
        string name = $"{GetType().FullName}.{TestCase.TestMethod.Method.Name}";
        string directory = Directory.CreateDirectory(Path.Combine(Root, "out/suites/commands")).FullName;
        string log = Path.Combine(directory, $"{name}.{TestCase.UniqueID[..6]}.log");
        File.WriteAllLines(log, Transcript);
        output.WriteLine($"All commands: {log}");
        output.WriteLine($"Repeat with: {ReplayPrefix}dotnet test -c Release tests/suites --filter FullyQualifiedName={name}");
        base.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Runs before the test. If a constructor failed instead, xunit would not dispose of the sandbox.</summary>
    protected virtual void SetUp() { }
}
