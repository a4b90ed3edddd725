using System.Runtime.CompilerServices;
using RaftQueue.Consensus.Tests.Support;

namespace RaftQueue.Consensus.Tests;

/// <summary>
/// Each file in the Transcripts folder lists commands for one Raft node, each followed by the effects it produced, such as
/// messages and disk writes. Set RAFTQUEUE_WRITE_TRANSCRIPTS=1 to regenerate the expected output, and review the diff before
/// committing it.
/// </summary>
public sealed class TranscriptTests
{
    public static TheoryData<string> Names()
    {
        var names = new TheoryData<string>();
        foreach (string file in Directory.GetFiles(Folder(), "*.txt").Order(StringComparer.Ordinal))
            names.Add(Path.GetFileNameWithoutExtension(file));
        return names;
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void TheCoreMatchesTheTranscript(string name)
    {
        string file = Path.Combine(Folder(), name + ".txt");
        string[] lines = File.ReadAllLines(file);
        string actual = Transcript.Run(lines);
        if (Environment.GetEnvironmentVariable("RAFTQUEUE_WRITE_TRANSCRIPTS") == "1")
            File.WriteAllText(file, actual);
        string expected = string.Join('\n', lines) + '\n';
        Assert.True(
            actual == expected || Environment.GetEnvironmentVariable("RAFTQUEUE_WRITE_TRANSCRIPTS") == "1",
            $"{name} differs starting at line {FirstDifference(expected, actual)}:\n{actual}\n"
                + $"If the change is intended, run: RAFTQUEUE_WRITE_TRANSCRIPTS=1 "
                + "dotnet test -c Release tests/RaftQueue.Core.Tests --filter FullyQualifiedName~Transcript"
        );
    }

    private static int FirstDifference(string left, string right)
    {
        string[] a = left.Split('\n');
        string[] b = right.Split('\n');
        int line = 0;
        while (line < a.Length && line < b.Length && a[line] == b[line])
            line++;
        return line + 1;
    }

    private static string Folder([CallerFilePath] string thisFile = "") =>
        Path.Combine(Path.GetDirectoryName(thisFile)!, "Transcripts");
}
