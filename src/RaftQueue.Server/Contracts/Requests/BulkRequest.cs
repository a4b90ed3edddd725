using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of a bulk operation: a job filter and an action.</summary>
public sealed class BulkRequest(RequestLimits limits, RequestScratch scratch, IdempotencyKey? key) : BodyRequest
{
    private static readonly Fields Names = new("filter", "action", "all", "to");
    private static readonly Fields FilterNames = new([.. JobFilterReader.Names, "id"]);
    private static readonly Fields Actions = new("cancel", "retry", "delete", "move");

    private readonly RequestErrors _errors = scratch.Errors;
    private readonly JobFilterReader _filter = new(limits, scratch);
    private BulkAction? _action;
    private byte[] _to = [];
    private bool _all;
    private bool _searchesPayloads;

    /// <summary>The parsed operation. It is complete only if the body is valid.</summary>
    public BulkChange? Change { get; private set; }

    public JobFilterReader Filter => _filter;

    /// <summary>The text or key to search for is part of a payload, which not every reader of the audit log may see.</summary>
    public override bool IsShownInAudit => !_searchesPayloads;

    public override string AuditSummary =>
        $"{_action} jobs by payload text in {(_filter.Queue.Length > 0 ? Encoding.UTF8.GetString(_filter.Queue) : "all queues")}"
        + (_to.Length > 0 ? $" to {Encoding.UTF8.GetString(_to)}" : "");

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
            ReadField(ref reader, name);
        if (_errors.Any)
            return;
        if (_action is not { } action)
        {
            _errors.Add("action", "This field is required. Use cancel, retry, delete or move.");
            return;
        }

        if (action == BulkAction.Move && _to.Length == 0)
            _errors.Add("to", "This field is required. Specify the queue to move the jobs to.");
        if (action != BulkAction.Move && _to.Length > 0)
            _errors.Add("to", "Is only allowed with \"action\": \"move\".");

        JobFilter filter = _filter.ToFilter();
        _searchesPayloads = filter.SearchesPayloads;
        if (action == BulkAction.Retry && filter.Retrying == true)
            action = BulkAction.RetryNow;
        if (_filter.Tree is not null && action != BulkAction.Cancel)
            _errors.AddAt("/filter/tree", "Is only allowed with \"action\": \"cancel\".");
        if (filter.IsEmpty && _filter.Tree is null && !_all)
            _errors.Add("filter", "Must have at least one criterion. To select all jobs in all queues, set \"all\": true.");
        if (CheckStates(action, filter) is { } contradiction)
            _errors.Add("filter", contradiction);
        Change = _filter.Tree is { } root
            ? new BulkChange(scratch.Command, key, root, filter)
            : new BulkChange(scratch.Command, key, action, filter, _to);
    }

    /// <summary>Returns an error message if no job is in a state that both the filter and the action allow.</summary>
    private static string? CheckStates(BulkAction action, JobFilter filter)
    {
        (bool IsSet, JobState State, string Rule)[] implied =
        [
            (filter.Retrying == true, JobState.Scheduled, "a retrying job is always scheduled"),
            (filter.HoldsGroup, JobState.Dead, "holdsGroup selects only dead jobs"),
            (filter.HasUnreadMessages, JobState.Succeeded, "unreadMessages selects only succeeded jobs"),
        ];
        foreach ((_, JobState state, string rule) in implied.Where(static one => one.IsSet))
        {
            if (!filter.AllowsState(state))
                return $"Can never match, because {rule}. Omit the criterion that needs another state.";
            filter.States = 1 << (int)state;
        }

        for (int i = 0; i < JobStates.Count; i++)
        {
            var state = (JobState)i;
            if (filter.AllowsState(state) && (action.AppliesTo(state) || (action == BulkAction.Cancel && filter.HoldsGroup)))
                return null;
        }

        return $"Can never match. {ScopeOf(action)}";
    }

    private static string ScopeOf(BulkAction action) =>
        action switch
        {
            BulkAction.Delete => "Only finished jobs can be deleted. Cancel the jobs first ('raftqueue jobs cancel'), "
                + "or delete all of a queue's jobs that are not running ('raftqueue queues purge').",
            BulkAction.Cancel => "Succeeded and dead jobs cannot be cancelled. Delete them instead ('raftqueue jobs delete'). "
                + "To cancel the dead jobs that hold their groups, use the filter \"holdsGroup\".",
            BulkAction.Retry =>
                "A bulk retry applies to dead and cancelled jobs or, with the filter \"retrying\", to jobs in their "
                    + "backoff ('raftqueue jobs retry --retrying'). Retry a succeeded job by its id ('raftqueue job retry').",
            _ => "Only waiting and dead jobs can be moved. Retry cancelled jobs first ('raftqueue jobs retry').",
        };

    private void ReadField(scoped ref ValueReader reader, string name)
    {
        switch (name)
        {
            case "filter":
                ReadFilter(ref reader, name);
                break;
            case "action":
                ReadAction(ref reader, name);
                break;
            case "all":
                _all = FieldReading.Bool(ref reader, _errors, name) ?? false;
                break;
            default:
                ReadTarget(ref reader, name);
                break;
        }
    }

    private void ReadAction(scoped ref ValueReader reader, string name)
    {
        if (FieldReading.Choice(ref reader, _errors, name, Actions) is { } choice)
            _action = (BulkAction)((int)BulkAction.Cancel + choice);
    }

    private void ReadTarget(scoped ref ValueReader reader, string name)
    {
        ReadOnlySpan<byte> to = FieldReading.String(ref reader, _errors, name, QueueName.MaxLength);
        if (QueueName.IsValid(to))
            _to = to.ToArray();
        else if (!to.IsEmpty)
            _errors.Add(name, $"{LeaseRequest.NameRule}.");
    }

    private void ReadFilter(scoped ref ValueReader reader, string filter)
    {
        if (reader.TryTakeNull() || !FilterNames.TryOpen(ref reader, _errors, filter, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            // A caller whose variable was null meant specific jobs, and must not select all of them.
            if (reader.TryTakeNull())
                _errors.Add(name, "Must not be null. To match every value, omit the criterion.");
            else if (name is "retrying")
                _filter.Retrying = FieldReading.Bool(ref reader, _errors, name);
            else if (name is "holdsGroup" or "unreadMessages")
                ReadFlag(ref reader, name);
            else if (name is "state" or "tag" or "id" && reader.Kind == ValueKind.Array)
                ReadCriterionList(ref reader, name);
            else
                ReadCriterion(ref reader, name, name);
        }
    }

    private void ReadFlag(scoped ref ValueReader reader, string name)
    {
        if (
            FieldReading.Bool(ref reader, _errors, name) is { } flag
            && _filter.Add(name, flag ? "true"u8 : "false"u8) is { } error
        )
            _errors.Add(name, error);
    }

    private void ReadCriterionList(scoped ref ValueReader reader, string name)
    {
        int maxItems = name switch
        {
            "tag" => limits.Tags,
            "id" => JobFilter.MaxIds,
            _ => JobStates.Count,
        };
        if (!ArrayItems.TryOpen(ref reader, _errors, name, 1, maxItems, out ArrayItems items))
            return;
        while (items.Next(ref reader))
            ReadCriterion(ref reader, name, null);
    }

    /// <summary>Reads one value of a filter criterion.</summary>
    /// <param name="name">The criterion.</param>
    /// <param name="member">The member at which errors are reported, or null for an array item.</param>
    private void ReadCriterion(scoped ref ValueReader reader, string name, string? member)
    {
        if (!reader.TryTakeString(out ReadOnlySpan<byte> text))
            FieldReading.Reject(ref reader, _errors, member, "Must be a string.");
        else if (_filter.Add(name, text) is { } error)
            _errors.Add(member, error);
    }
}
