using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The releases that a node can run, each identified by the newest cluster version that it supports.</summary>
internal static class Releases
{
    /// <summary>A release whose clusters rise by themselves once every node is updated.</summary>
    public const byte BeforeAutomatic = ClusterVersions.Automatic - 1;

    public const byte Previous = New - 1;

    public const byte New = ClusterVersions.Newest;

    /// <summary>The kinds of faults that occur only in runs that mix releases.</summary>
    public static IReadOnlyList<FaultKind> FaultKinds { get; } =
    [FaultKind.InstallNewRelease, FaultKind.InstallPreviousRelease, FaultKind.RequestUpgrade];

    /// <summary>Returns the release that a process runs, which may differ from the one that is installed by now.</summary>
    public static byte Of(Node process) => process.Parts.Shared.Options.MaxClusterVersion;

    /// <summary>Returns whether the run of a seed starts on the previous release, as one in three does.</summary>
    public static bool AreMixedIn(RandomStreams streams) => streams.Open("releases").NextBelow(3) == 0;

    /// <summary>Returns the release on which the run of a seed starts if it mixes releases.</summary>
    public static byte PreviousIn(RandomStreams streams) =>
        streams.Open("previous release").NextBelow(2) == 0 ? BeforeAutomatic : Previous;
}
