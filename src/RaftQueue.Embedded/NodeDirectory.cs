using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Embedded;

/// <summary>Decides which directory a host's node uses, and whether it may.</summary>
/// <remarks>Outside Development, the path must be absolute, because the content root changes with a deployment.</remarks>
internal sealed class NodeDirectory(string configured, bool acceptsDataLoss, IHostEnvironment environment)
{
    private static readonly ConcurrentDictionary<string, NodeDirectory> Claims = new(StringComparer.Ordinal);

    /// <summary>At design time, the application's own requests must succeed without reaching its real jobs.</summary>
    public string FullPath { get; } =
        DesignTime.IsActive
            ? Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}")
            : Path.TrimEndingDirectorySeparator(Path.GetFullPath(configured, environment.ContentRootPath));

    public bool HasData => File.Exists(Path.Combine(FullPath, "identity"));

    public bool IsDeployed => !environment.IsDevelopment() && !DesignTime.IsActive;

    /// <exception cref="InvalidOperationException">A deployment would lose it, or another host has claimed it.</exception>
    public void Claim()
    {
        if (IsDeployed && !Path.IsPathFullyQualified(configured))
        {
            throw new InvalidOperationException(
                $"RaftQueue's directory '{configured}' is relative, so a deployment or another working directory would lose its "
                    + $"jobs. In the environment {environment.EnvironmentName}, set RaftQueue:Node:DataDirectory to an absolute "
                    + "path that deployments keep. In tests, call AddTestQueue."
                    + (HasData ? $" Move the existing jobs there from '{FullPath}'." : "")
            );
        }

        if (IsDeployed && !acceptsDataLoss && FindEphemeralFileSystem() is { } fileSystem)
        {
            throw new InvalidOperationException(
                $"RaftQueue's directory '{FullPath}' is in a container's own files or in memory ({fileSystem}), so the next "
                    + "deployment or reboot would lose its jobs. Mount a persistent volume, and set RaftQueue:Node:DataDirectory "
                    + "to a path on it. If the jobs may be lost, set RaftQueue:Node:AcceptDataLoss to true instead."
                    + (HasData ? " Move the existing jobs to the volume." : "")
            );
        }

        if (!Claims.TryAdd(FullPath, this))
        {
            throw new InvalidOperationException(
                $"Another host in this process is using '{FullPath}'. In tests, call AddTestQueue, or give each host its own "
                    + "RaftQueue:Node:DataDirectory."
            );
        }
    }

    /// <summary>Ends the claim, if there is one. The node must have stopped.</summary>
    public void Release()
    {
        if (Claims.TryRemove(new(FullPath, this)) && DesignTime.IsActive && Directory.Exists(FullPath))
            Directory.Delete(FullPath, recursive: true);
    }

    /// <summary>Returns the type of the directory's file system, if that does not outlast its container or a reboot.</summary>
    private string? FindEphemeralFileSystem() =>
        OperatingSystem.IsLinux()
        && StateLimit.VolumeOf(FullPath).DriveFormat is var type
        && (type is "tmpfs" or "ramfs" or "rootfs" or "aufs" || type.Contains("overlay", StringComparison.Ordinal))
            ? type
            : null;
}
