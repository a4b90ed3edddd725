using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of <c>POST /v1/tokens</c>. <paramref name="nowMs"/> is the current time in Unix ms.</summary>
public sealed class TokenRequest(RequestErrors errors, long nowMs) : BodyRequest
{
    private const string AllQueues = "*";

    private static readonly Fields Names = new("name", "roles", "queues", "payloads", "expiresAt");
    private static readonly Fields RoleWords = new([.. RoleNames.All]);

    private readonly List<string> _queues = [];
    private string _name = "";
    private Roles _roles;
    private bool? _readsPayloads;
    private long? _expiresAtMs;

    public override bool IsShownInAudit => true;

    private bool IsAdmin => _roles.HasFlag(Roles.Admin);

    /// <summary>Whether the roles are meant for the whole cluster, so that the patterns default to all queues.</summary>
    private bool IsForCluster => IsAdmin || (_roles != Roles.None && (_roles & ~(Roles.Backup | Roles.Metrics)) == Roles.None);

    /// <summary>Returns the parsed token. The body must be valid.</summary>
    public TokenDefinition ToDefinition() =>
        new(
            _name,
            _roles,
            _queues.Count == 0 || _queues.Contains(AllQueues) ? [AllQueues] : _queues,
            _readsPayloads ?? IsAdmin,
            _expiresAtMs
        );

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            switch (name)
            {
                case "name":
                    ReadName(ref reader, name);
                    break;
                case "roles":
                    ReadRoles(ref reader, name);
                    break;
                case "queues":
                    ReadQueues(ref reader, name);
                    break;
                case "payloads":
                    _readsPayloads = FieldReading.Bool(ref reader, errors, name);
                    break;
                default:
                    _expiresAtMs = FieldReading.Time(ref reader, errors, name);
                    break;
            }
        }

        if (!errors.Any)
            Validate();
    }

    private void Validate()
    {
        if (_name.Length == 0)
            errors.Add("name", "This field is required.");
        if (_roles == Roles.None)
            errors.Add("roles", $"This field is required. Specify one or more of {RoleWords}.");
        if (!IsForCluster && _queues.Count == 0)
            errors.Add(
                "queues",
                "This field is required. Specify names, prefixes such as \"billing-*\", or \"*\" for all queues."
            );
        bool isRestricted = _queues.Count > 0 && !_queues.Contains(AllQueues);
        if (isRestricted && IsAdmin)
            errors.Add("queues", "The admin role cannot be restricted to queues, because it can create tokens and take backups.");
        else if (isRestricted && _roles.HasFlag(Roles.Backup))
            errors.Add("queues", "The backup role cannot be restricted to queues, because a backup contains all of them.");
        if (IsAdmin && _readsPayloads == false)
            errors.Add("payloads", "The admin role can always read payloads.");
        if (_expiresAtMs <= nowMs || _expiresAtMs - nowMs > RequestLimits.MaxDurationMs)
            errors.Add("expiresAt", "Must be in the future, by at most 100 years.");
    }

    private void ReadName(scoped ref ValueReader reader, string name)
    {
        if (!FieldReading.TryTakeText(ref reader, errors, name, out ReadOnlySpan<byte> text))
            return;
        _name = Encoding.UTF8.GetString(text);
        if (!QueueName.IsValid(text) || _name is "." or "..")
            errors.Add(name, "Must have 1 to 128 ASCII letters, digits, '.', '_', ':' or '-', and be usable in a URL.");
        else if (_name.Equals(Caller.AdminTokenName, StringComparison.OrdinalIgnoreCase))
            errors.Add(name, "This name is reserved for the AdminToken setting.");
    }

    private void ReadRoles(scoped ref ValueReader reader, string name)
    {
        if (reader.TryTakeNull() || !ArrayItems.TryOpen(ref reader, errors, name, 1, RoleNames.All.Count, out ArrayItems items))
            return;
        while (items.Next(ref reader))
        {
            if (reader.Kind != ValueKind.String)
                FieldReading.Reject(ref reader, errors, null, $"Must be one of {RoleWords}.");
            else if (FieldReading.Choice(ref reader, errors, null, RoleWords) is { } bit)
                _roles |= (Roles)(1 << bit);
        }
    }

    private void ReadQueues(scoped ref ValueReader reader, string name)
    {
        if (
            reader.TryTakeNull() || !ArrayItems.TryOpen(ref reader, errors, name, 1, QueuePatterns.MaxCount, out ArrayItems items)
        )
            return;
        while (items.Next(ref reader))
        {
            if (!reader.TryTakeString(out ReadOnlySpan<byte> pattern))
                FieldReading.Reject(ref reader, errors, null, "Must be a string.");
            else if (QueuePatterns.IsValidPattern(pattern))
                _queues.Add(Encoding.ASCII.GetString(pattern));
            else
                errors.Add("Must be a queue name, or the start of one followed by '*'.");
        }
    }
}
