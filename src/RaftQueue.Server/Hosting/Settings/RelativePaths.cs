using Microsoft.Extensions.Configuration;
using RaftQueue.Storage;

namespace RaftQueue.Server.Hosting;

/// <summary>Resolves the paths in a settings file against its directory, so that the working directory does not matter.</summary>
internal static class RelativePaths
{
    private const string DataDirectory = "RaftQueue:DataDirectory";

    private static readonly string[] Settings =
    [
        DataDirectory,
        "RaftQueue:AdminTokenFile",
        "RaftQueue:PreviousAdminTokenFile",
        "RaftQueue:ClusterSecretFile",
        "RaftQueue:PreviousClusterSecretFile",
        "RaftQueue:PeerTls:Certificate",
        "RaftQueue:PeerTls:Key",
        "RaftQueue:PeerTls:CertificateAuthority",
        "Kestrel:Certificates:Default:Path",
        "Kestrel:Certificates:Default:KeyPath",
    ];

    /// <summary>Replaces the relative paths in <paramref name="file"/> that are not overridden with absolute ones.</summary>
    /// <param name="filePath">A symbolic link is not followed, because Kubernetes deletes its target with each update.</param>
    /// <exception cref="SettingsException">A node's data exists only relative to the working directory.</exception>
    public static void Resolve(IConfiguration file, string filePath, IConfiguration overrides)
    {
        string directory = Path.GetDirectoryName(Path.GetFullPath(filePath))!;
        foreach (string setting in Settings.Where(setting => overrides[setting] is null))
        {
            if (file[setting] is not { Length: > 0 } path || Path.IsPathRooted(path))
                continue;
            if (path.Contains('\0'))
                throw new SettingsException($"{setting} contains a null character; it must be a path.");
            string resolved = Path.GetFullPath(path, directory);
            if (setting == DataDirectory && !HasData(resolved) && HasData(path))
            {
                throw new SettingsException(
                    $"{setting} is relative to the settings file, so it is \"{resolved}\", which has no data, "
                        + $"but \"{Path.GetFullPath(path)}\" does; set it to the absolute path of the directory to use."
                );
            }

            file[setting] = resolved;
        }
    }

    private static bool HasData(string directory) => NodeIdentityFile.Exists(SystemDisk.Create(), directory);
}
