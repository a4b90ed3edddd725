using System.Reflection;

namespace RaftQueue.Primitives;

/// <summary>Identifies this release of RaftQueue.</summary>
public static class Release
{
    /// <summary>The semantic version without build metadata, for example "1.0.0".</summary>
    public static string Version { get; } =
        typeof(Release).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];
}
