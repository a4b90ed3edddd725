using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of a bulk operation: a job filter and an action.</summary>
public sealed class BulkRequest(RequestLimits limits, RequestScratch scratch, IdempotencyKey? key) : BodyRequest
{
    private static readonly Fields Names = new("filter", "action", "all", "to", "countedAt");
    private static readonly Fields FilterNames = new([.. JobFilterReader.Names]);

    private readonly RequestErrors _errors = scratch.Errors;
    private readonly JobFilterReader _filter = new(limits, scratch);
    private BulkAction? _action;
    private byte[] _to = [];
    private long? _countedAtMs;
    private bool _all;
    private bool _searchesPayloads;

    /// <summary>The parsed operation. It is complete only if the body is valid.</summary>
    public BulkChange? Change { get; private set; }

    public JobFilterReader Filter => _filter;

    public bool HasCountedAt => _countedAtMs is not null;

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
            _errors.Add("action", "This field is required. Use cancel, retry, delete, move or return.");
            return;
        }

        if (action == BulkAction.Move && _to.Length == 0)
            _errors.Add("to", "This field is required. Specify the queue to move the jobs to.");
        if (action != BulkAction.Move && _to.Length > 0)
            _errors.Add("to", "Is only allowed with \"action\": \"move\".");

        JobFilter filter = _filter.ToFilter();
        _searchesPayloads = filter.SearchesPayloads;
        if (_filter.Tree is not null && action != BulkAction.Cancel)
            _errors.AddAt("/filter/tree", BulkScopes.TreeNeedsCancel);
        if (filter.IsEmpty && _filter.Tree is null && !_all)
            _errors.Add("filter", "Must have at least one criterion. To select all jobs in all queues, set \"all\": true.");
        _action = _filter.Resolve(action, out string? contradiction);
        if (contradiction is not null)
            _errors.Add("filter", contradiction);
        EncodeFor(ClusterVersions.Newest);
    }

    /// <summary>Writes <see cref="Change"/> with only those fields that a cluster version knows.</summary>
    public void EncodeFor(byte clusterVersion)
    {
        JobFilter filter = _countedAtMs is { } time ? _filter.ToFilter().AsOf(time) : _filter.ToFilter();
        filter = filter.KnownTo(new VersionGates(clusterVersion));
        Change = _filter.Tree is { } root
            ? new BulkChange(scratch.Command, key, root, filter)
            : new BulkChange(scratch.Command, key, _action!.Value, filter, _to);
    }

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
            // A caller whose variable was null meant to limit the change, which must not proceed without that limit.
            case "countedAt" when reader.TryTakeNull():
                _errors.Add(name, "Must not be null. To include the jobs that were created or failed later, omit it.");
                break;
            case "countedAt":
                _countedAtMs = FieldReading.Time(ref reader, _errors, name);
                break;
            default:
                ReadTarget(ref reader, name);
                break;
        }
    }

    private void ReadAction(scoped ref ValueReader reader, string name)
    {
        if (FieldReading.Choice(ref reader, _errors, name, BulkScopes.Actions) is { } choice)
            _action = BulkScopes.ActionAt(choice);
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
            else if (JobFilterReader.IsRepeatable(name) && reader.Kind == ValueKind.Array)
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
