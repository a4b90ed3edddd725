using System.Globalization;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Server.Hosting;

/// <summary>Implements <c>raftqueue restore</c>, which creates one node's data directory from a backup.</summary>
public static class RaftQueueRestore
{
    /// <summary>The option that leaves out the backup's access tokens.</summary>
    public const string WithoutTokensOption = "--without-tokens";

    /// <summary>Restores a backup, and prints one line with the result or the error and one that names its tokens.</summary>
    /// <param name="file">The path of the backup.</param>
    /// <param name="args">
    /// The node's settings, as for <see cref="RaftQueueServer"/>, and optionally <see cref="WithoutTokensOption"/>.
    /// </param>
    /// <returns>The exit code: 0 on success, 1 on failure, or 2 for invalid settings or a directory that is not empty.</returns>
    public static int Run(string file, string[] args)
    {
        ArgumentNullException.ThrowIfNull(args);
        try
        {
            ServerOptions options = SettingsReader.Read(
                ConfigurationSources.Build([.. args.Where(static arg => arg != WithoutTokensOption)]),
                listens: false,
                CgroupMemory.ReadLimitMiB()
            );
            Restore(file, options, withoutTokens: args.Contains(WithoutTokensOption));
            return 0;
        }
        catch (UnsupportedVersionException exception)
        {
            Console.Error.WriteLine($"raftqueue: '{file}' cannot be restored: {exception.Message}");
            return 2;
        }
        catch (Exception exception)
            when (exception is SettingsException or NodeStartException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"raftqueue: {exception.Message.ReplaceLineEndings(" ")}");
            return exception is SettingsException or NodeStartException ? 2 : 1;
        }
    }

    private static void Restore(string file, ServerOptions options, bool withoutTokens)
    {
        if (Directory.Exists(file))
            throw new NodeStartException(
                $"'{file}' is a directory, not a backup. To restore a stopped node's data directory, "
                    + $"first run 'raftqueue backup --from {file} FILE'."
            );
        if (options.Join)
            throw new SettingsException(
                "RaftQueue:Join is \"True\"; remove it and list all nodes of the new cluster in Members, "
                    + "because they start the cluster together."
            );
        string directory = options.DataDirectory;
        bool isEmpty =
            !Directory.Exists(directory)
            || Directory.EnumerateFileSystemEntries(directory).All(entry => Path.GetFileName(entry) == "lost+found");
        if (!isEmpty)
            throw new NodeStartException(
                $"DataDirectory '{directory}' is not empty; nothing was changed. Move it aside or choose another directory."
            );
        using BackupFile backup = BackupFile.Open(file);
        RestoreReport report = BackupRestore.Run(
            backup,
            NodeStartup.ToNodeOptions(options),
            SystemDisk.Create(),
            new SystemClock(),
            new SystemRandomSource(),
            withoutTokens
        );
        DateTimeOffset taken = DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenAtMs);
        string next =
            options.Members.Count == 1
                ? "Start it."
                : $"Run this with the same file{(withoutTokens ? " and option" : "")} for each of the nodes "
                    + $"{string.Join(", ", options.Members.Select(member => member.Id))}, then start them.";
        Console.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"restored {report.Jobs} jobs of cluster '{backup.ClusterId}' as of {taken:yyyy-MM-dd HH:mm:ss} UTC, "
                    + $"{Age(DateTimeOffset.UtcNow - taken)} ago, for node {options.NodeId} into {directory}. {next}"
            )
        );
        if (taken > DateTimeOffset.UtcNow.AddMinutes(1))
        {
            Console.Error.WriteLine(
                "raftqueue: warning: the backup's cluster time is ahead of this machine's clock, so jobs may run early. "
                    + "Follow \"Cluster time is wrong\" in the runbooks before you start the node."
            );
        }

        ReportTokens(report, withoutTokens);
    }

    private static void ReportTokens(RestoreReport report, bool withoutTokens)
    {
        long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        string names = string.Join(
            ", ",
            report
                .Secrets.Where(secret => !(secret.ExpiresAtMs <= nowMs))
                .Select(static secret => secret.Name)
                .Distinct(StringComparer.Ordinal)
                .Order(StringComparer.Ordinal)
        );
        if (names.Length == 0)
            return;
        Console.Error.WriteLine(
            withoutTokens
                ? $"raftqueue: these access tokens were left out: {names}. Use the AdminToken to create them again."
                : $"raftqueue: warning: these access tokens are valid again, even if revoked after the backup: {names}. "
                    + $"Repeat the revocations, or empty the directory and restore with {WithoutTokensOption}."
        );
    }

    private static string Age(TimeSpan age) =>
        age switch
        {
            { TotalMinutes: < 2 } => $"{Math.Max(0, (int)age.TotalSeconds)} s",
            { TotalHours: < 2 } => $"{(int)age.TotalMinutes} min",
            { TotalDays: < 2 } => $"{(int)age.TotalHours} h",
            _ => $"{(int)age.TotalDays} days",
        };
}
