using System.Transactions;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>The errors for Hangfire features that RaftQueue does not have. Each names an alternative.</summary>
internal static class Unsupported
{
    private const string Source = "RaftQueue.Hangfire";

    public static NotSupportedException Feature(string feature, string alternative) =>
        new($"RaftQueue's Hangfire storage does not support {feature}. {alternative}") { Source = Source };

    /// <summary>Returns whether an exception is, or was caused by, one of these errors.</summary>
    public static bool IsCauseOf(Exception exception) => exception.GetBaseException() is NotSupportedException { Source: Source };

    public static NotSupportedException LargeArguments(NewJob job, RaftQueueException rejection) =>
        Feature(
            $"arguments as large as those of {job.Type}",
            "Keep the data in your database and pass its id, or raise the setting Limits:PayloadBytes on all nodes. "
                + $"The cluster responded: {rejection.Message}"
        );

    public static NotSupportedException Graphs() =>
        Feature(
            "Hangfire's dashboard and its counts by date or hour",
            "Use the dashboard that every RaftQueue node serves, or the nodes' metrics."
        );

    public static NotSupportedException Server() =>
        Feature("Hangfire's own server", "Replace AddHangfireServer or UseHangfireServer with AddRaftQueueHangfireServer.");

    public static NotSupportedException Lock(string resource) =>
        Feature(
            $"distributed locks (\"{resource}\")",
            "Put [DisableConcurrentExecution] on the job's method, or use a lock in your own database."
        );

    public static NotSupportedException Data(string key) =>
        Feature($"sets, hashes, lists and counters (\"{key}\")", "Keep this data in your own database.");

    public static NotSupportedException State(string state, string when) =>
        Feature($"the state {state} {when}", "Use one of the states Enqueued, Scheduled and Deleted.");

    /// <summary>Hangfire's SQL storages join an ambient transaction, so the caller may rely on a rollback.</summary>
    public static void ThrowIfInTransaction()
    {
        if (Transaction.Current is not null)
        {
            throw Feature(
                "joining a TransactionScope",
                "Make the call after the scope has completed, or in a scope with TransactionScopeOption.Suppress. "
                    + "To enqueue a job atomically with your data, use RaftQueue.Outbox."
            );
        }
    }
}
