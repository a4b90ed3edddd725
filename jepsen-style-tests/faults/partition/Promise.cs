namespace RaftQueue.Partition;

/// <summary>What users may rely on, in their words, and what came of it.</summary>
/// <param name="Text">What holds.</param>
/// <param name="Finding">What was found against it; null when it holds.</param>
internal sealed record Promise(string Text, string? Finding)
{
    /// <summary>The properties of the simulator's judges that stand for each.</summary>
    private static readonly (string Text, string[] Properties)[] All =
    [
        ("No confirmed job was lost", ["P1"]),
        ("No job was with two workers at once", ["P2"]),
        ("No finished job came back", ["P3"]),
        ("No job was made twice, though requests were repeated", ["P4", "P9"]),
        ("No job came before its time", ["P5"]),
        ("No answer was out of date", ["P6", "P8"]),
        ("In the end all machines had the same jobs", ["P10"]),
        ("After the last repair all work got done", ["P11"]),
    ];

    public static IReadOnlyList<Promise> Of(IReadOnlyList<(string Property, string? Finding)> findings) =>
        [.. All.Select(one => new Promise(one.Text, findings.FirstOrDefault(found => found.Finding is not null && one.Properties.Contains(found.Property, StringComparer.Ordinal)).Finding))];
}
