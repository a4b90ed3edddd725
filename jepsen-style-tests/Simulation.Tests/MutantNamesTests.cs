namespace RaftQueue.Simulation.Tests;

/// <summary>What is no planted mistake is told at once: the build that has them takes minutes.</summary>
public sealed class MutantNamesTests
{
    [Fact]
    public void NamesAreKnownWithoutTheirBuild()
    {
        MutantBuild.CheckNames(["VoteBeforeDurable", "LocalByteInJobPage"]);
        foreach (string wrong in (string[])["VoteBeforeDurabel", "votebeforedurable", "0", "None", ""])
        {
            string said = Assert.Throws<InputException>(() => MutantBuild.CheckNames(["VoteBeforeDurable", wrong])).Message;
            Assert.StartsWith($"'{wrong}' is not planted; there are: VoteBeforeDurable TermBeforeDurable ", said, StringComparison.Ordinal);
        }
    }
}
