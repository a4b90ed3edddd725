namespace RaftQueue.Simulation.Tests;

/// <summary>An unknown mutant name is reported immediately, because building the mutants takes minutes.</summary>
public sealed class MutantNamesTests
{
    [Fact]
    public void NamesAreKnownWithoutTheirBuild()
    {
        MutantBuild.CheckNames(["VoteBeforeDurable", "LocalByteInJobPage"]);
        foreach (string wrong in (string[])["VoteBeforeDurabel", "votebeforedurable", "0", "None", ""])
        {
            string said = Assert.Throws<InputException>(() => MutantBuild.CheckNames(["VoteBeforeDurable", wrong])).Message;
            Assert.StartsWith($"'{wrong}' is not a mutant; the mutants are: VoteBeforeDurable TermBeforeDurable ", said, StringComparison.Ordinal);
        }
    }
}
