using Xunit.Sdk;

namespace RaftQueue.Suites.Scripts;

[Suite("runner", Tier.Core)]
public sealed class ScriptSuiteTests(ITestOutputHelper output) : ScriptSuite(output)
{
    protected override string LogPath => Scratch.Path("log");

    [Theory]
    [InlineData("echo '1 passed, 1 failed'; exit 1")]
    [InlineData("echo '1 passed, 1 failed'")]
    [InlineData("echo '1 passed, 0 failed'; kill -9 $$")]
    [InlineData("echo '1 passed, 0 failed'; echo 'second part'")]
    [InlineData("echo '0 passed, 0 failed'")]
    [InlineData("true")]
    [InlineData("tests/missing.sh")]
    public void AFailingCrashingOrEmptySuiteFails(string command) => Assert.ThrowsAny<XunitException>(() => Script(command));

    [Theory]
    [InlineData("OK (skipped=1)", "OK")]
    [InlineData("3 passed, 10 skipped, 1 warning in 0.52s", "13 passed, 1 warning in 0.52s")]
    [InlineData("ℹ skipped 1", "ℹ skipped 0")]
    [InlineData("# todo 2", "# todo 0")]
    public void ASkippedTestOfAnotherRunnerFails(string withSkip, string without)
    {
        static string Suite(string summary) =>
            $". tests/scripts/suite.sh; echo '{summary}' >$scratch/log; "
            + "check all skips_nothing $scratch/log; rm -r $scratch; finish";

        Script(Suite(without));
        Assert.ThrowsAny<XunitException>(() => Script(Suite(withSkip)));
    }

    [Fact]
    public void ASuiteStartsInTheRootAndIgnoresNoSignal() =>
        Script("[ -f RaftQueue.sln ] && [ -z \"$(trap -p PIPE INT)\" ] && echo '1 passed, 0 failed'", needs: "bash");

    [Fact]
    public void EveryMissingPrerequisiteIsNamed()
    {
        var failure = Assert.ThrowsAny<XunitException>(() => Script("echo '1 passed, 0 failed'", "absent bash python3-absent"));
        Assert.Contains(": absent, python3-absent.", failure.Message, StringComparison.Ordinal);
    }
}
