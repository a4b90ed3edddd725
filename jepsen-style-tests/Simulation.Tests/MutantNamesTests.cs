namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests that an unknown name of a mutant (a deliberately introduced bug) is reported immediately, and not after the mutant
/// build, which takes minutes.
/// </summary>
public sealed class MutantNamesTests
{
    [Fact]
    public void NamesAreValidatedWithoutBuildingTheMutants()
    {
        MutantBuild.CheckNames(["VoteBeforeDurable", "LocalByteInJobPage"]);
        foreach (string invalid in (string[])["VoteBeforeDurabel", "votebeforedurable", "0", "None", ""])
        {
            string message = Assert.Throws<InputException>(() => MutantBuild.CheckNames(["VoteBeforeDurable", invalid])).Message;
            Assert.StartsWith(
                $"'{invalid}' is not a mutant; the mutants are: VoteBeforeDurable TermBeforeDurable ",
                message,
                StringComparison.Ordinal
            );
        }
    }
}
