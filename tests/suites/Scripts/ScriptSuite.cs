namespace RaftQueue.Suites.Scripts;

/// <summary>
/// Runs suites that are programs of their own. The output of each is in <c>out/suites/NAME.log</c> while it runs.
/// </summary>
public abstract class ScriptSuite(ITestOutputHelper output) : SuiteTest(output)
{
    /// <summary>What the Python and TypeScript clients need.</summary>
    protected const string Clients = "node npm python3-aiohttp";

    protected const string Celery = "python3-boto3 python3-celery python3-pycurl";

    protected const string Docker = "root docker curl jq openssl";

    protected virtual string LogPath => Path.Combine(Root, "out", "suites", $"{TestCase.Traits["Suite"][0]}.log");

    // SOAK_MINUTES can make a suite of the last two tiers arbitrarily long.
    private TimeSpan Timeout => TimeSpan.FromHours(TestCase.Traits["Tier"] is ["soak" or "weekly", ..] ? 48 : 1);

    /// <summary>Runs a shell command that must succeed, and end with "N passed, 0 failed" for a positive N.</summary>
    protected void Script(string command, string needs = "") =>
        Assert.Matches("^[1-9][0-9]* passed, 0 failed$", Shell(command, needs).LastOrDefault(""));

    /// <summary>Runs a shell command that must succeed, and returns its output.</summary>
    protected string[] Shell(string command, string needs = "")
    {
        Require(needs);
        Directory.CreateDirectory(Path.GetDirectoryName(LogPath)!);
        // A pipe would stay open for as long as a build server that the suite has started.
        int exitCode = Start($"bash -c {$"exec >\"$0\" 2>&1; {command}"} {LogPath}").Wait(Timeout);
        string[] lines = File.ReadAllLines(LogPath);
        // A long suite can report a failure far from its end.
        IEnumerable<int> failures = lines
            .Index()
            .Where(line => line.Item.TrimStart().StartsWith("FAIL", StringComparison.OrdinalIgnoreCase))
            .Take(10)
            .Select(line => line.Index);
        HashSet<int> shown =
        [
            .. failures.SelectMany(index => Enumerable.Range(index, 20)),
            .. Enumerable.Range(lines.Length - 40, 40),
        ];
        Output.WriteLine(string.Join('\n', lines.Where((_, index) => shown.Contains(index))));
        Assert.True(exitCode == 0, $"`{command}` exited with {exitCode}. Its complete output is in {LogPath}.");
        return lines;
    }
}
