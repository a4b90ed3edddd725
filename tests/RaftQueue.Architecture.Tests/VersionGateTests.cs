using System.Text.RegularExpressions;

namespace RaftQueue.Architecture.Tests;

public sealed partial class VersionGateTests
{
    [GeneratedRegex(
        @"[cC]lusterVersion[\w.]*( [<>]=? | [=!]= | is | switch|: [<>\d])|( [<>]=?| [=!]=) [\w.]*[cC]lusterVersion",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking
    )]
    private static partial Regex Comparison { get; }

    [Fact]
    public void OnlyOneTypeOfTheStoreAndTheModelComparesClusterVersions() =>
        Assert.Equal(
            ["VersionGates.cs"],
            Repository
                .CSharpFiles("src/RaftQueue.Jobs", "jepsen-style-tests/Checkers/Model")
                .Where(file => Comparison.IsMatch(File.ReadAllText(file)))
                .Select(Path.GetFileName)
        );
}
