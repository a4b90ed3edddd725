using System.Reflection;

namespace RaftQueue.Suites.Scripts;

/// <summary>Tests tests/scripts/suites.py, which decides what <c>.ci/run</c> runs and skips.</summary>
[Suite("runner", Tier.Core)]
public sealed class RecordTests(ITestOutputHelper output) : SuiteTest(output)
{
    private int _soakMinutes = 60;

    [Theory]
    [InlineData(Tier.Core)]
    [InlineData(Tier.All)]
    [InlineData(Tier.Soak)]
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
    public void ThePageCarriesTheRecordUntilTheProductChanges()
    {
        CreateRepository();
        Record(total: 2, passed: 1, exitCode: 1);
        Record(total: 2, passed: 2, exitCode: 0);
        Suites("page");
        Directory.Delete(Scratch.Path("out"), recursive: true);
        Assert.Contains(
            "| long-tests-x5 | passed | 1:05 | 2 |  | 1 |",
            File.ReadAllText(Scratch.Path("docs/internals/release-tests.md")),
            StringComparison.Ordinal
        );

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
        Suites("page");
        Directory.Delete(Scratch.Path("out"), recursive: true);
        Assert.True(IsPending("long-tests"));
    }

    [Fact]
    public void AnOlderPassOnThisMachineDoesNotHideAFailureOnThePage()
    {
        CreateRepository();
        Record(total: 2, passed: 2, exitCode: 0);
        string record = Assert.Single(Directory.GetFiles(Scratch.Path("out/records")));
        string passed = File.ReadAllText(record);
        Record(total: 2, passed: 1, exitCode: 1);
        Suites("page");
        File.WriteAllText(record, passed);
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
        foreach (string folder in (string[])["src", "docs/internals", "out/suites"])
            Directory.CreateDirectory(Scratch.Path(folder));
        Write("src/Program.cs", "");
        Write("docs/internals/release-tests.md", "## Results\n");
        Run($"git init -q {Scratch.Path(".")}");
    }

    private void Record(int total, int passed, int exitCode, string name = "long-tests-x5")
    {
        Write($"out/suites/{name}_1.trx", $"""<TestRun><Counters total="{total}" passed="{passed}" /></TestRun>""");
        Suites("add", name, "65", $"{exitCode}");
    }

    private bool IsPending(string name = "long-tests-x5") => Suites("pending").Contains($"{name} ", StringComparison.Ordinal);

    private string Suites(params string[] arguments) =>
        Run($"env -C {Scratch.Path(".")} SOAK_MINUTES={_soakMinutes} {Root}/tests/scripts/suites.py {arguments}");
}
