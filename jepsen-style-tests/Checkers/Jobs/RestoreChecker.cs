using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P17: after a restore, every cross-shard effect (dependency, follow-up, dead letter, move, permit) has happened
/// exactly once, no job is blocked forever, and no permit is lost. O(n).
/// </summary>
public static class RestoreChecker
{
    public static void Check(RestoreRecord restore)
    {
        ArgumentNullException.ThrowIfNull(restore);
        CheckEffects(restore);
        foreach ((string job, bool hasUnmetDependency) in restore.Blocked)
            Require.That(
                hasUnmetDependency,
                $"P17: {restore.Name}: job {job} is blocked forever although it has no unmet dependency"
            );
        foreach ((string limit, long running) in restore.Permits)
            Require.That(
                running == 0,
                $"P17: {restore.Name}: limit {limit} counts {running} permits as in use although no job is leased"
            );
    }

    private static void CheckEffects(RestoreRecord restore)
    {
        ILookup<bool, ShardExchange> before = restore.BeforeBackup.ToLookup(exchange => exchange.Type == CommandType.Delivered);
        // Count each message once, because the log also contains duplicates that the receiving shard ignored. Other checkers
        // verify that those had no effect in the original cluster.
        ShardExchange[] effects =
        [
            .. before[false].Distinct(),
            .. restore.Pending.Where(each => each.TookEffect).Select(each => each.Message),
        ];
        ShardExchange[] causes = [.. before[true], .. restore.Pending.Select(each => each.Message)];
        var effectsOf = effects.ToLookup(effect => (effect.Sender, effect.Number));
        var causesOf = causes.ToLookup(cause => (cause.Sender, cause.Number));
        foreach (ShardExchange exchange in effects.Concat(causes))
        {
            int sent = causesOf[(exchange.Sender, exchange.Number)].Count();
            int happened = effectsOf[(exchange.Sender, exchange.Number)].Count();
            if (sent == happened)
                continue;
            string fault =
                happened < sent ? "is lost"
                : sent == 0 ? "has no cause in the backup"
                : "is duplicated";
            Require.That(false, $"P17: {restore.Name}: {exchange} {fault} (sent {sent}, took effect {happened})");
        }
    }
}
