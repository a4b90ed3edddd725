using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.Runtime;

/// <summary>
/// Creates the data directory for a node of a new cluster from a backup. The cluster bootstraps only when all members have
/// restored the same state (see <see cref="BootstrapRounds"/>), so that a subset of them cannot start alone.
/// </summary>
public static class BackupRestore
{
    private const string MarkerFileName = "restoring"; // marker file that exists during a restore

    /// <summary>Restores a backup into an empty directory.</summary>
    /// <param name="withoutTokens">Whether to leave out the access tokens. All nodes must make the same choice.</param>
    /// <exception cref="NodeStartException">The backup does not match the node's settings.</exception>
    /// <exception cref="BackupCorruptException">The backup's contents are invalid.</exception>
    public static RestoreReport Run(
        BackupFile backup,
        NodeOptions options,
        IDisk disk,
        IClock clock,
        IRandomSource random,
        bool withoutTokens = false
    )
    {
        ArgumentNullException.ThrowIfNull(backup);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(disk);
        if (backup.Shards != options.Shards)
        {
            throw new NodeStartException(
                $"RaftQueue:Shards is {options.Shards}, but the backup is from a cluster with {backup.Shards}. "
                    + $"The numbers must match because queues are assigned to shards by name."
            );
        }

        string directory = options.DataDirectory;
        disk.CreateDirectory(directory);
        using IDisposable? directoryLock = (disk as SystemDisk)?.LockDirectory(directory);
        if (!StateMark.TryCreate(disk, directory, MarkerFileName))
            throw new IOException($"the disk that holds '{directory}' is full.");
        OpenedDirectory.OpenIdentity(options, disk, random);
        OpenedDirectory.OpenLog(options, disk, clock).Dispose();
        var shards = new RestoreReport[options.Shards];
        for (int shard = 0; shard < shards.Length; shard++)
            shards[shard] = RestoreShard(backup, new ShardId((ushort)shard), options, disk, withoutTokens);
        disk.Delete(Path.Combine(directory, MarkerFileName));
        disk.SyncDirectory(directory);
        return new RestoreReport(shards.Sum(static shard => shard.Jobs), shards[0].Secrets);
    }

    /// <summary>Throws <see cref="NodeStartException"/> if <see cref="Run"/> was interrupted in this directory.</summary>
    internal static void RequireFinished(IDisk disk, string directory)
    {
        if (!disk.FileExists(Path.Combine(directory, MarkerFileName)))
            return;
        throw new NodeStartException(
            $"DataDirectory '{directory}' contains a partial backup because 'raftqueue restore' was interrupted. "
                + $"Empty the directory and run the command again."
        );
    }

    private static RestoreReport RestoreShard(
        BackupFile backup,
        ShardId shard,
        NodeOptions options,
        IDisk disk,
        bool withoutTokens
    )
    {
        string directory = options.DataDirectory;
        string shardDirectory = Path.Combine(directory, $"shard-{shard.Value}");
        disk.CreateDirectory(shardDirectory);
        using var file = CheckpointFile.OpenOrCreate(disk, Path.Combine(shardDirectory, "checkpoint"), new CheckpointOptions());
        using (CheckpointInstaller installer = file.BeginInstall(verifyOwn: false))
        {
            Fill(installer, backup, shard);
            while (installer.Outcome == CheckpointOutcome.Writing && installer.AssembleNext()) { }

            if (installer.Outcome == CheckpointOutcome.DiskFull)
                throw new IOException($"the disk that holds '{directory}' is full.");
            if (installer.Outcome != CheckpointOutcome.Ready || !InstallCheckpointJob.MatchesAnnouncedState(installer))
                throw backup.InvalidState();
            installer.Commit();
        }

        return RewriteForNewCluster(file, options.MaxClusterVersion, withoutTokens);
    }

    /// <summary>
    /// Writes a new checkpoint in which sequence numbers skip ahead, because the new cluster must not reuse those that the old
    /// cluster issued after the backup.
    /// </summary>
    private static RestoreReport RewriteForNewCluster(CheckpointFile file, byte maxClusterVersion, bool withoutTokens)
    {
        (OpenShard state, CheckpointInfo info) = ShardOpening.Load(file, new PageStoreOptions(), maxClusterVersion);
        using (state.Pages)
        using (state.Store)
        {
            IReadOnlyList<AccessToken> secrets = state.Store.AccessTokens.Tokens;
            if (withoutTokens)
                state.Store.DeleteTokensAfterRestore();
            state.Store.SkipNumbersAfterRestore();
            using CheckpointWriter writer = file.BeginWrite(state.Pages.Freeze(info with { Index = state.Store.AppliedIndex }));
            while (writer.Outcome == CheckpointOutcome.Writing && writer.RunOnce()) { }

            if (writer.Outcome != CheckpointOutcome.Ready)
                throw new IOException($"the state could not be written: {writer.Outcome}.");
            writer.Commit();
            return new RestoreReport(state.Store.JobCount, secrets);
        }
    }

    /// <summary>Installs the checkpoint in the same way as one from a peer, with the backup as the source.</summary>
    private static void Fill(CheckpointInstaller installer, BackupFile backup, ShardId shard)
    {
        while (installer.VerifyNext()) { }

        OfferedCheckpoint checkpoint = backup.CheckpointOf(shard);
        installer.SetTarget(checkpoint.Info with { Membership = [] }, checkpoint.RootHash, checkpoint.Pages);
        var names = new PageName[256];
        while (installer.TakeWanted(names) is > 0 and var count)
        {
            foreach (PageName name in names.AsSpan(0, count))
            {
                if (name.Level > 0 && !installer.Accept(name, backup.NodeOf(shard, name.Level, name.Number)))
                    throw backup.InvalidState();
            }
        }

        // The result of `Accept` is ignored: if the installer rejects a page, the backup contains a newer version of that page
        // further on.
        backup.ReadPages(shard, (page, content) => installer.Accept(page, content));
        if (installer.Outcome == CheckpointOutcome.Writing && !installer.HasAll)
            throw backup.InvalidState();
    }
}
