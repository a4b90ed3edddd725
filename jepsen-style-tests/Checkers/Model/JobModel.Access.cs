using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Access tokens, the audit log, and the permissions of a command's caller.</summary>
public sealed partial class JobModel
{
    private readonly List<AccessToken> _secrets = [];
    private readonly Dictionary<ulong, long> _lastUses = [];
    private readonly List<ValidTokensCommand> _validLists = [];
    private readonly List<AuditEntry> _audit = [];

    // The caller of the current command, or null if it has none. Timers never have one.
    private PlainCaller? _caller;

    /// <summary>The secrets of all tokens, oldest first.</summary>
    public IReadOnlyList<AccessToken> Secrets => _secrets;

    public IEnumerable<string> SecretTexts => _secrets.Select(each => AccessText.Of(each, _lastUses.GetValueOrDefault(each.Id)));

    /// <summary>The audit entries, newest first.</summary>
    public IEnumerable<AuditEntry> AuditEntries => Enumerable.Reverse(_audit);

    /// <summary>
    /// Sets the caller of the next command, until <see cref="EndCommand"/>. Returns the response if the caller's token is
    /// revoked, in which case the command must not run. Otherwise returns null.
    /// </summary>
    public string? Authenticate(PlainCaller? caller)
    {
        _caller = caller;
        if (caller is null)
            return null;
        bool isRevoked =
            Shard.Value == 0
                ? !_secrets.Exists(secret => secret.Id == caller.TokenId)
                : _validLists.Exists(list => caller.TokenId <= list.Through && !list.Ids.Contains(caller.TokenId));
        if (!isRevoked)
            return null;
        Last = new ModelEffect();
        Coverage.Add("commands of revoked tokens");
        return Head(ResultCode.Unauthorized);
    }

    /// <summary>Adds a secret. A name has at most two, and its expired secrets make way for the new one.</summary>
    public string CreateToken(AccessToken token)
    {
        Last = new ModelEffect();
        bool IsReplaced(AccessToken secret) => secret.Name == token.Name && secret.ExpiresAtMs <= Now;
        List<AccessToken> kept = _secrets.FindAll(secret => !IsReplaced(secret));
        if (kept.Count(secret => secret.Name == token.Name) >= 2)
            return Head(ResultCode.WrongState);
        if (kept.Count >= JobLimits.MaxSecrets)
            return Head(ResultCode.TokensFull);
        _secrets.RemoveAll(IsReplaced);
        _secrets.Add(token with { Id = ++_sequence, CreatedAtMs = Now });
        return Accept(null, Rows([AccessText.Of(_secrets[^1])]));
    }

    public string DeleteToken(string name, SecretChoice choice)
    {
        Last = new ModelEffect();
        List<AccessToken> named = _secrets.FindAll(secret => secret.Name == name);
        if (named.Count == 0)
            return Head(ResultCode.TokenNotFound);
        if (choice != SecretChoice.All && named.Count == 1)
            return Head(ResultCode.WrongState);
        if (choice != SecretChoice.Newer)
            _secrets.Remove(named[0]);
        if (choice != SecretChoice.Older)
            _secrets.Remove(named[^1]);
        _sequence++;
        return Accept(null, "");
    }

    public string TokenUsed(ulong id)
    {
        Last = new ModelEffect();
        if (!_secrets.Exists(secret => secret.Id == id))
            return Head(ResultCode.TokenNotFound);
        _lastUses[id] = Now;
        return Accept(null, "");
    }

    /// <summary>Records revocations of the first shard, which are permanent in whatever order the lists arrive.</summary>
    public string ValidTokens(ValidTokensCommand list)
    {
        Last = new ModelEffect();
        _validLists.Add(list);
        return Accept(null, "");
    }

    /// <summary>Appends an entry. If the log or its part without tokens is full, a frequent entry makes way.</summary>
    public string Audit(AuditEntry entry)
    {
        Last = new ModelEffect();
        if (entry.Token.Length == 0 && _audit.Count(each => each.Token.Length == 0) == JobLimits.MaxAuditEntriesWithoutToken)
            DropMostFrequent(_audit.Where(each => each.Token.Length == 0));
        else if (_audit.Count == JobLimits.MaxAuditEntries)
            DropMostFrequent(Largest(_audit, each => each.Token));
        _audit.Add(entry with { Id = ++_sequence, AtMs = Now });
        return Accept(null, "");
    }

    /// <summary>After taking another entry of a table, a restricted caller may hold at most four times what is free.</summary>
    private bool ExceedsShare(long held, long free) => _caller is { Queues: not "*" } && held > 0 && held + 1 > 4 * (free - 1);

    /// <summary>Returns the largest group of entries. Among several, it is the one with the oldest entry.</summary>
    private static IGrouping<TKey, AuditEntry> Largest<TKey>(IEnumerable<AuditEntry> entries, Func<AuditEntry, TKey> keyOf) =>
        entries.GroupBy(keyOf).MaxBy(group => group.Count())!;

    private void DropMostFrequent(IEnumerable<AuditEntry> ofToken) =>
        _audit.Remove(Largest(Largest(ofToken, each => (each.Role, each.Kind)), each => (each.Action, each.Detail)).First());

    private bool IsForbidden(string queue) => _caller?.MayUse(queue) == false;

    private bool IsForbidden(ulong sequence) => Find(sequence) is { } job && IsForbidden(job.Queue.Name);

    private bool HasForbiddenDependency(PlainJob job) =>
        job.DependsOn.Any(one => one.Slot != 0 && IsOwn(one) && IsForbidden(one.Sequence));

    private bool AddsForbiddenLimit(ModelQueue? queue, ModelMap patch) =>
        ((patch["defaults"] as ModelMap)?["limits"] as string[] ?? [])
            .Except(queue?.Settings.DefaultLimits ?? [])
            .Any(IsForbidden);

    /// <summary>Changes a queue's settings. Headers that the caller cannot see remain unless the patch names them.</summary>
    private void ChangeSettings(ModelSettings settings, bool replaceAll, ModelMap patch)
    {
        ModelMap? headers = settings.DefaultHeaders;
        settings.Change(replaceAll, patch);
        if (headers is not null && _caller is { KeepsHeaders: true } && (patch["defaults"] as ModelMap)?.Has("headers") != true)
            settings.Change(replaceAll: false, new ModelMap { ["defaults"] = new ModelMap { ["headers"] = headers } });
    }

    private bool IsForbidden(ModelItem item) => IsForbidden(item.Token.Job.Sequence);

    private string Forbidden()
    {
        Coverage.Add("commands outside the queues of their token");
        return Head(ResultCode.Forbidden);
    }
}
