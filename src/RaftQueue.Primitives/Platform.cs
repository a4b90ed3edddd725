using System.Runtime.Versioning;

namespace RaftQueue.Primitives;

public static class Platform
{
    /// <summary>For tests: setting this environment variable makes a process on Linux use the portable code paths.</summary>
    public const string PortableVariable = "RAFTQUEUE_PORTABLE";

    /// <summary>
    /// Gets whether Linux-specific system calls may be used. Without them, a node is suitable only for development.
    /// </summary>
    [SupportedOSPlatformGuard("linux")]
    public static bool IsLinux { get; } =
        OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable(PortableVariable) is null;
}
