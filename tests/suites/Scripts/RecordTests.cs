using System.Reflection;

namespace RaftQueue.Suites.Scripts;

/// <summary>Tests tests/scripts/suites.py, which decides what <c>.ci/run</c> runs and skips.</summary>
[Suite("runner", Tier.Core)]
public sealed class RecordTests(ITestOutputHelper output) : SuiteTest(output)
{
    private const string ChartValues = "cluster-config/helm/values.yaml";

    private int _soakMinutes = 60;

    [Theory]
    [InlineData(Tier.Core)]
    [InlineData(Tier.All)]
    [InlineData(Tier.Weekly)]
    public void ATierAndItsPartsListEverySuiteInItsLane(Tier tier)
    {
        IEnumerable<string> expected =
            from type in typeof(SuiteTest).Assembly.GetTypes()
            from member in type.GetMethods().Append<MemberInfo>(type)
            from suite in member.GetCustomAttributes<SuiteAttribute>()
            where suite.Tier <= tier && tier <= suite.LastTier
            select $"{suite.Name} {suite.Lane}".ToLowerInvariant();

        string[] listed = List();
        string[] parts = [.. List("1/3"), .. List("2/3"), .. List("3/3")];
        Assert.Equal(
            expected.Distinct().Order(),
            listed.Where(line => line != "analyzers main" && !line.Contains("-tests", StringComparison.Ordinal)).Order()
        );
        Assert.Equal(listed.Order(), parts.Order());

        string[] List(params string[] part) =>
            Run($"tests/scripts/suites.py list {tier.ToString().ToLowerInvariant()} {part}").Split('\n');
    }

    [Theory]
    [InlineData("image: raftqueue:1.1.0\n", false)]
    [InlineData("image: raftqueue:1.0.0\nreplicas: 5\n", true)]
    public void TheSoakRunsALongFormOnlyIfItsSubjectHasChanged(string values, bool isLong)
    {
        CreateRepository();
        Write(ChartValues, values);
        string[] pending = Pending();
        Assert.Equal(isLong, pending.Contains("kubernetes-long"));
        Assert.Equal(!isLong, pending.Contains("kubernetes"));
        Assert.Contains("overload-once", pending);
        Assert.Empty(pending.Intersect(["overload-long", "aspire"]));
    }

    [Fact]
    public void WithoutThePreviousReleaseTheSoakRunsEveryLongForm()
    {
        CreateRepository();
        string[] usual = Pending();
        Write("tests/previous-release.txt", $"1.0.0 {new string('1', 40)}\n");
        string[] pending = Pending();
        Assert.Equal(["kubernetes", "overload-once", "previous-logs", "systemd"], usual.Except(pending));
        Assert.Equal(
            "kubernetes-long overload-https overload-large overload-long previous-logs-long programs systemd-long temporal",
            string.Join(' ', pending.Except(usual))
        );
    }

    [Theory]
    [InlineData(2, 2, 0, false)]
    [InlineData(2, 2, 1, true)]
    [InlineData(2, 1, 0, true)]
    [InlineData(0, 0, 0, true)]
    public void OnlyASuiteWhoseTestsAllPassedIsSkipped(int total, int passed, int exitCode, bool isPending)
    {
        CreateRepository();
        Record(total, passed, exitCode);
        Assert.Equal(isPending, IsPending());
    }

    [Fact]
    public void TheRecordHoldsUntilTheProductChanges()
    {
        CreateRepository();
        Record(total: 2, passed: 1, exitCode: 1);
        Record(total: 2, passed: 2, exitCode: 0);
        Assert.Contains("| long-tests-x5 | passed | 1:05 | 2 |  | 1 |", Suites("report"), StringComparison.Ordinal);

        Write("src/README.md", "changed");
        Assert.False(IsPending());
        Write("src/Program.cs", "changed");
        Assert.True(IsPending());
    }

    [Fact]
    public void AShortFormIsPendingOnlyAfterItHasFailed()
    {
        CreateRepository();
        Assert.False(IsPending("long-tests"));
        Record(total: 2, passed: 1, exitCode: 1, "long-tests");
        Assert.True(IsPending("long-tests"));
    }

    [Fact]
    public void AnOlderPassDoesNotHideAFailure()
    {
        CreateRepository();
        Record(total: 2, passed: 2, exitCode: 0);
        Record(total: 2, passed: 1, exitCode: 1);
        Assert.True(IsPending());

        Record(total: 2, passed: 2, exitCode: 0);
        Assert.False(IsPending());
    }

    [Fact]
    public void AShortenedSoakRecordsNoPass()
    {
        CreateRepository();
        _soakMinutes = 1;
        Record(total: 2, passed: 2, exitCode: 0);
        Assert.True(IsPending());
    }

    private void CreateRepository()
    {
        foreach (string folder in (string[])["src", "tests", "cluster-config/helm", "out/suites"])
            Directory.CreateDirectory(Scratch.Path(folder));
        Directory.CreateSymbolicLink(Scratch.Path("tests/suites"), Path.Combine(Root, "tests/suites"));
        Write("src/Program.cs", "");
        Write("Directory.Build.props", "<Version>1.1.0</Version>");
        Write(ChartValues, "image: raftqueue:1.0.0\n");
        string[] git = ["git", "-C", Scratch.Path("."), "-c", "user.name=Test", "-c", "user.email=test@example.org"];
        Run($"{git} init -q");
        Run($"{git} add .");
        Run($"{git} commit -q --no-gpg-sign -m Release");
        Write("tests/previous-release.txt", $"# The releases\n1.0.0 {Run($"{git} rev-parse HEAD")}\n");
    }

    private void Record(int total, int passed, int exitCode, string name = "long-tests-x5")
    {
        Write($"out/suites/{name}_1.trx", $"""<TestRun><Counters total="{total}" passed="{passed}" /></TestRun>""");
        Suites("add", name, "65", $"{exitCode}");
    }

    private bool IsPending(string name = "long-tests-x5") => Pending().Contains(name);

    private string[] Pending() => [.. Suites("pending").Split('\n').Select(line => line.Split(' ')[0])];

    private string Suites(params string[] arguments) =>
        Run($"env -C {Scratch.Path(".")} SOAK_MINUTES={_soakMinutes} {Root}/tests/scripts/suites.py {arguments}");
}
