using Microsoft.Extensions.Logging;
using RaftQueue.Runtime;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>Relates <see cref="ServerOptions.MemoryBudgetMiB"/> to the memory limit of the process.</summary>
internal static class MemoryBudget
{
    public const int MinMiB = 16;
    public const int MaxDefaultMiB = 1024;

    /// <summary>The memory that a node needs in addition to its budget under a heavy load.</summary>
    private const int OtherMemoryMiB = 512;

    /// <summary>Returns the budget for a node that does not set one.</summary>
    public static int DefaultMiB(long? limitMiB, int shards)
    {
        long fitting = limitMiB is { } limit ? MaxFittingMiB(limit) : MaxDefaultMiB;
        return (int)Math.Min(MaxDefaultMiB, Math.Max(fitting, Math.Max(MinMiB, 2 * NodeOptions.ShardMiB * shards)));
    }

    /// <summary>Logs the limit and the budget, as a warning if the budget does not fit.</summary>
    public static void Log(ServerOptions options, ILogger logger)
    {
        if (options.MemoryLimitMiB is not { } limit)
            return;
        int budget = options.MemoryBudgetMiB;
        if (budget <= MaxFittingMiB(limit))
            ServerLog.MemoryLimit(logger, limit, budget);
        else
            ServerLog.MemoryBudgetTooLarge(logger, budget, limit, MaxFittingMiB(limit), budget + OtherMemoryMiB);
    }

    /// <summary>A limit that is too small for a heavy load still serves a lighter one, so a quarter of it always fits.</summary>
    private static long MaxFittingMiB(long limitMiB) => Math.Max(limitMiB - OtherMemoryMiB, limitMiB / 4);
}
