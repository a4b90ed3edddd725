using System.Text;

namespace RaftQueue.Jobs;

/// <summary>
/// Makes the shards of one stopped node consistent with each other, although their logs end at unrelated points. The result is a
/// state that a cluster could have reached, so it is backed up and restored like any other.
/// </summary>
/// <remarks>
/// Messages between shards assume that neither side forgets anything, and only a backup sees all shards at once. Reconciling
/// after the restore would show clients shards that disagree, and cutting them at a consistent point would discard confirmed
/// jobs. A step uses a command wherever one exists, so that it follows the data's cluster version. A new kind of state that spans
/// shards needs a step here and in <c>RandomCutTests</c>. The skipped numbers depend on the time, so two runs give different
/// files. A job that was retried while its dependency in another shard was dead dies again.
/// </remarks>
public static class ShardReconciliation
{
    private static readonly byte[] UnknownResult = [0xc0]; // nil in MessagePack

    /// <summary>Reconciles the stores, which must not belong to a running node.</summary>
    /// <param name="stores">Every shard of the cluster, in order. Each has applied at least one entry.</param>
    /// <param name="nowMs">The current time in Unix ms, until which the lost nodes may have issued ids.</param>
    public static void Run(IReadOnlyList<JobStore> stores, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(stores);
        if (stores.Count == 1)
            return;
        OfflineShard[] shards = [.. stores.Select(static store => new OfflineShard(store))];
        try
        {
            Run(shards, nowMs);
        }
        finally
        {
            Array.ForEach(shards, static shard => shard.Dispose());
        }
    }

    private static void Run(OfflineShard[] shards, long nowMs)
    {
        OfflineShard[] latestFirst = [.. shards.OrderByDescending(static shard => shard.NowMs)];
        long endMs = latestFirst[0].NowMs;
        // A message may use any feature of its sender's version, and a running cluster would complete the upgrade too.
        byte version = shards.Max(static shard => shard.Store.ClusterVersion);
        foreach (OfflineShard shard in shards)
        {
            shard.Store.BeginReconciliation(endMs, Math.Max(nowMs, endMs));
            shard.ApplyEmpty(version);
        }

        // Time advances only afterwards, so that the outdated copy of a schedule does not fire.
        DeleteDuplicateSchedules(latestFirst);
        Array.ForEach(shards, shard => shard.NowMs = endMs);
        CopyMissingSettings(latestFirst);
        ShareRevocations(shards);
        DeliverMessages(shards);
        // A message may have brought an outdated schedule or limit.
        DeleteDuplicateSchedules(latestFirst);
        CopyLimits(latestFirst);
        DeliverMessages(shards);
        JobStore[] stores = [.. shards.Select(static shard => shard.Store)];
        Array.ForEach(stores, static store => store.CancelPermitLoans());
        Array.ForEach(stores, store => store.RemoveOrphanedSubscriptions(stores));
        List<(byte[], byte[])> deadLetterSettings = [.. stores.SelectMany(static store => store.DeadLetterSettings())];
        Array.ForEach(stores, store => store.RebuildNamedQueues(deadLetterSettings));
        Array.ForEach(shards, static shard => shard.ApplyEmpty());
        foreach (OfflineShard shard in shards)
        {
            // Either the subscription or the report that responded to it may be lost. The dependency's shard reports the status
            // again, or that the job does not exist.
            long slot = 0;
            do
            {
                slot = shard.Store.Resubscribe(slot);
                shard.ApplyEmpty();
                DeliverMessages(shards);
            } while (slot != 0);
        }
    }

    /// <summary>
    /// A schedule that moves to another shard is deleted before it is created again. If two shards have it, the one whose log
    /// ends earlier has therefore missed the deletion.
    /// </summary>
    private static void DeleteDuplicateSchedules(OfflineShard[] latestFirst)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (OfflineShard shard in latestFirst)
        {
            foreach (byte[] name in shard.Store.NamesOfSchedules().Where(name => !seen.Add(Encoding.UTF8.GetString(name))))
                shard.Apply(CommandType.DeleteSchedule, writer => ScheduleCommand.Write(writer, default, name));
        }
    }

    /// <summary>A shard whose log ends before its first settings could not route its messages.</summary>
    private static void CopyMissingSettings(OfflineShard[] latestFirst)
    {
        if (Array.Find(latestFirst, static shard => shard.Store.Settings.Shards > 0) is not { } source)
            return;
        foreach (OfflineShard shard in latestFirst.Where(static shard => shard.Store.Settings.Shards == 0))
            shard.Apply(CommandType.Settings, writer => SettingsCommand.Write(writer, source.Store.Settings));
    }

    /// <summary>Every shard stores all limits, so the shard whose log ends last has seen the latest change to each.</summary>
    private static void CopyLimits(OfflineShard[] latestFirst)
    {
        JobStore source = latestFirst[0].Store;
        foreach (OfflineShard shard in latestFirst.Skip(1))
        {
            foreach (byte[] name in shard.Store.NamesOfLimits().Concat(source.NamesOfLimits()))
            {
                Limit? limit = source.LimitNamed(name);
                if (limit != shard.Store.LimitNamed(name))
                    shard.Apply(CommandType.PutLimit, writer => PutLimitCommand.Write(writer, default, name, limit));
            }
        }
    }

    /// <summary>Revokes a secret in every shard if any shard knows of its revocation.</summary>
    private static void ShareRevocations(OfflineShard[] shards)
    {
        OfflineShard home = shards[0];
        AccessTokenSet all = home.Store.AccessTokens;
        foreach (IGrouping<string, AccessToken> token in all.Tokens.GroupBy(static secret => secret.Name, StringComparer.Ordinal))
        {
            bool[] isRevoked = [.. token.Select(secret => Array.Exists(shards, shard => shard.Store.KnowsRevoked(secret.Id)))];
            SecretChoice? choice = isRevoked switch
            {
                [true] or [true, true] => SecretChoice.All,
                [true, false] => SecretChoice.Older,
                [false, true] => SecretChoice.Newer,
                _ => null,
            };
            byte[] name = Encoding.ASCII.GetBytes(token.Key);
            if (choice is { } secrets)
                home.Apply(CommandType.DeleteToken, writer => DeleteTokenCommand.Write(writer, name, secrets));
        }

        foreach (OfflineShard shard in shards.Skip(1))
            shard.Apply(CommandType.ValidTokens, writer => home.Store.ValidTokens.Write(writer));
    }

    /// <summary>Delivers messages in order, including those that they cause, until none is left that a shard accepts.</summary>
    private static void DeliverMessages(OfflineShard[] shards)
    {
        for (bool hasDelivered = true; hasDelivered; )
        {
            hasDelivered = false;
            foreach (OfflineShard sender in shards)
            {
                while (sender.Store.Messages().Take(1).ToList() is [var message] && TryDeliver(sender, message, shards))
                    hasDelivered = true;
            }
        }
    }

    private static bool TryDeliver(OfflineShard sender, ShardMessage message, OfflineShard[] shards)
    {
        OfflineShard receiver = shards[message.To.Value];
        // A receiver whose log ends later may have applied the message and discarded its receipt. It would reject the message
        // forever, so the delivery is recorded without a result. A dead letter then also stays dead in its own queue.
        byte[]? result =
            receiver.TryApply(message.Type, message.Body) ? receiver.Result.ToArray()
            : receiver.Store.HasReceived(message) ? UnknownResult
            : null;
        if (result is null)
            return false;
        sender.Apply(CommandType.Delivered, writer => new DeliveredCommand
            {
                Slot = message.From.Slot,
                Sequence = message.From.Sequence,
                Result = result,
            }.Write(writer));
        return true;
    }
}
