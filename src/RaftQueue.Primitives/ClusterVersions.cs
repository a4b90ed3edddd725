namespace RaftQueue.Primitives;

/// <summary>
/// The cluster versions that this release supports. A cluster version identifies the rules by which the log is applied: the
/// commands, their results and every byte that they write to pages. See docs/decisions/0019-cluster-versions.md.
/// </summary>
public static class ClusterVersions
{
    /// <summary>The version of a state to which no entry has been applied, and of an entry that introduces no version.</summary>
    public const byte None = 0;

    /// <summary>The version of release 1.0. Every release opens the data of all earlier ones, so this never rises.</summary>
    public const byte Oldest = 2;

    /// <summary>
    /// The version to which an older cluster rises by itself, because workers need it. The previous release must support it, so
    /// that nodes can still be rolled back.
    /// </summary>
    public const byte Automatic = 4;

    /// <summary>The version at which a new cluster starts, and to which <c>raftqueue cluster upgrade</c> raises one.</summary>
    public const byte Newest = 5;

    /// <summary>
    /// The version with which a node acts as the next release in tests of rolling upgrades. It differs from <see cref="Newest"/>
    /// by one command.
    /// </summary>
    public const byte TestOnly = Newest + 1;

    /// <summary>Requires that a node whose newest version is <paramref name="max"/> can use data of a version.</summary>
    /// <exception cref="UnsupportedVersionException">The version is too new or too old.</exception>
    public static void RequireSupported(byte version, byte max)
    {
        if (version > max)
            throw new UnsupportedVersionException(
                $"the data has cluster version {version}, but RaftQueue {Release.Version} supports {Describe(Oldest, max)}. "
                    + "Use a newer release; an upgraded cluster cannot be downgraded."
            );
        if (version < Oldest)
            throw new UnsupportedVersionException(
                $"the data has cluster version {version}, but RaftQueue {Release.Version} supports {Describe(Oldest, max)}. "
                    + "Use the release that wrote it."
            );
    }

    /// <summary>Describes a range of versions for a message, for example "cluster versions 2 and 3".</summary>
    public static string Describe(byte min, byte max) =>
        min == max ? $"only cluster version {max}" : $"cluster versions {min} {(max == min + 1 ? "and" : "to")} {max}";
}
