namespace RaftQueue.Partition;

/// <summary>A guarantee in user terms, with the result of checking it.</summary>
/// <param name="Text">The guarantee.</param>
/// <param name="Finding">The violation that was found, or null if the guarantee held.</param>
internal sealed record Guarantee(string Text, string? Finding)
{
    /// <summary>Each guarantee's text, with the ids of the checked properties (such as P1) that verify it.</summary>
    private static readonly (string Text, string[] Properties)[] All =
    [
        ("No confirmed job was lost", ["P1"]),
        ("No job was held by two workers at the same time", ["P2"]),
        ("No finished job was delivered again", ["P3"]),
        ("No job was duplicated, although requests were retried", ["P4", "P9"]),
        ("No job was delivered early", ["P5"]),
        ("No response was stale", ["P6", "P8"]),
        ("The jobs of a group ran one at a time, in order", ["P7"]),
        ("Every job ran after its dependencies, with their results", ["P15"]),
        ("Follow-up jobs were created exactly once", ["P13"]),
        ("Waiting jobs resumed after their children or event, with the results", ["P21", "P22"]),
        ("In the end all machines had the same jobs", ["P10"]),
        ("All work completed after the last fault was healed", ["P11"]),
    ];

    public static IReadOnlyList<Guarantee> Of(IReadOnlyList<(string Property, string? Finding)> findings) =>
        [
            .. All.Select(one => new Guarantee(
                one.Text,
                findings
                    .FirstOrDefault(found =>
                        found.Finding is not null && one.Properties.Contains(found.Property, StringComparer.Ordinal)
                    )
                    .Finding
            )),
        ];
}
