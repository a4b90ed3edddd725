using System.Diagnostics;

namespace RaftQueue.Architecture.Tests;

/// <summary>Checks that mutants (deliberate bugs that the tests must catch) exist only in the test build.</summary>
public sealed class MutantTests
{
    [Theory]
    [MemberData(nameof(ReferenceTests.Projects), MemberType = typeof(ReferenceTests))]
    public void NoShippedAssemblyMentionsMutants(string project)
    {
        byte[] assembly = File.ReadAllBytes(Repository.AssemblyOf(project));
        Assert.Equal(-1, assembly.AsSpan().IndexOf("Mutant"u8));
    }

    /// <summary>
    /// Checks that the patches that insert the mutants (deliberate bugs) still apply to the source, so that an edit near one
    /// fails here rather than later in the mutation scripts.
    /// </summary>
    [Fact]
    public void MutantPatchesApply()
    {
        string[] patches = Directory.GetFiles(Path.Combine(Repository.Root, "jepsen-style-tests/mutants/patches"), "*.patch");
        using Process git = Process.Start(
            new ProcessStartInfo("git", ["apply", "--check", .. patches])
            {
                WorkingDirectory = Repository.Root,
                UseShellExecute = false,
                RedirectStandardError = true,
            }
        )!;
        string errors = git.StandardError.ReadToEnd();
        git.WaitForExit();
        Assert.True(git.ExitCode == 0, $"{errors}jepsen-style-tests/mutants/apply.sh explains how to update the mutant patches");
    }
}
