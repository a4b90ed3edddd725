using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The two releases that a node can run, each identified by the newest cluster version that it supports.</summary>
internal static class Releases
{
    public static byte Previous => Math.Max(ClusterVersions.Oldest, (byte)(ClusterVersions.Newest - 1));

    /// <summary>This is <see cref="ClusterVersions.TestOnly"/> as long as only one real version exists.</summary>
    public static byte New => (byte)(Previous + 1);

    /// <summary>The kinds of faults that occur only in runs that mix releases.</summary>
    public static IReadOnlyList<FaultKind> FaultKinds { get; } =
    [FaultKind.InstallNewRelease, FaultKind.InstallPreviousRelease, FaultKind.RequestUpgrade];

    /// <summary>Returns the release that a process runs, which may differ from the one that is installed by now.</summary>
    public static byte Of(Node process) => process.Parts.Shared.Options.MaxClusterVersion;

    /// <summary>Returns whether the run of a seed starts on the previous release, as one in three does.</summary>
    public static bool AreMixedIn(RandomStreams streams) => streams.Open("releases").NextBelow(3) == 0;
}
