using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>
/// Bounds the audit entries that a node writes in one interval, and counts the rest. Each token has a separate budget for each
/// <see cref="AuditEntry.Kind"/>, so a flood cannot hide other tokens or other kinds of requests. Thread-safe.
/// </summary>
/// <remarks>Rejecting the requests beyond a budget would turn the audit log into a rate limit on repairs.</remarks>
public sealed class AuditThrottle
{
    /// <summary>How often the same request is recorded. Further repetitions do not use up the budget of their kind.</summary>
    public const int MaxRepetitions = 10;

    public const int MaxFailures = 30;
    public const int MaxSuccesses = 1_000;

    /// <summary>How many users of one token have their own budgets. The holder of a token can invent any number.</summary>
    public const int MaxUsers = 32;

    private readonly Dictionary<string, HashSet<string>> _users = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private Dictionary<(string Token, string? User, string Kind), Budget> _budgets = [];

    /// <summary>Returns whether to write the entry now. Otherwise, <see cref="EndInterval"/> reports it.</summary>
    /// <param name="operation">The action to report if the entry is counted together with different ones.</param>
    public bool TryAdmit(AuditEntry entry, string operation)
    {
        ArgumentNullException.ThrowIfNull(entry);
        int hash = entry.GetHashCode();
        lock (_gate)
        {
            var key = (entry.Token, UserWithBudget(entry), entry.Kind);
            if (!_budgets.TryGetValue(key, out Budget? budget))
                _budgets.Add(key, budget = new Budget());
            int repetitions = budget.Admitted.GetValueOrDefault(hash);
            if (repetitions >= MaxRepetitions)
            {
                budget.Repeated[entry] = budget.Repeated.GetValueOrDefault(entry) + 1;
                return false;
            }

            if (budget.Used >= (entry.Outcome == AuditService.Success ? MaxSuccesses : MaxFailures))
            {
                budget.Others = Combine(budget.Others, entry, operation);
                return false;
            }

            (budget.Used, budget.Admitted[hash]) = (budget.Used + 1, repetitions + 1);
            return true;
        }
    }

    /// <summary>Renews all budgets, and returns entries that account for every request that was not admitted.</summary>
    public IReadOnlyList<AuditEntry> EndInterval()
    {
        Dictionary<(string, string?, string), Budget> ended;
        lock (_gate)
        {
            (ended, _budgets) = (_budgets, []);
            _users.Clear();
        }

        return
        [
            .. ended.Values.SelectMany(
                static budget => budget.Repeated,
                static (_, pair) => pair.Key with { Count = pair.Value }
            ),
            .. ended.Values.Select(static budget => budget.Others).OfType<AuditEntry>(),
        ];
    }

    private string? UserWithBudget(AuditEntry entry)
    {
        if (AuditService.OriginOf(entry).User is not { } user)
            return null;
        if (!_users.TryGetValue(entry.Token, out HashSet<string>? users))
            _users.Add(entry.Token, users = new(StringComparer.Ordinal));
        return users.Contains(user) || (users.Count < MaxUsers && users.Add(user)) ? user : null;
    }

    /// <summary>Adds an entry to a summary, which keeps only the members that all of its entries have in common.</summary>
    private static AuditEntry Combine(AuditEntry? summary, AuditEntry entry, string operation) =>
        summary is null
            ? entry
            : summary with
            {
                Count = summary.Count + 1,
                Role = summary.Role == entry.Role ? entry.Role : Roles.None,
                Address = summary.Address == entry.Address ? entry.Address : "",
                Action = summary.Action == entry.Action ? entry.Action : operation,
                Detail = summary.Detail == entry.Detail ? entry.Detail : "",
                Outcome = summary.Outcome == entry.Outcome ? entry.Outcome : "failed",
            };

    private sealed class Budget
    {
        public int Used { get; set; }

        /// <summary>The number of admitted entries by hash code, which needs far less memory than the entries.</summary>
        public Dictionary<int, int> Admitted { get; } = [];

        public Dictionary<AuditEntry, long> Repeated { get; } = [];

        public AuditEntry? Others { get; set; }
    }
}
