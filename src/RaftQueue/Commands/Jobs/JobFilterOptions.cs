using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Commands;

/// <summary>The filter that listings, counts and bulk changes share. Each command needs its own instance.</summary>
internal sealed class JobFilterOptions
{
    private readonly Argument<string?> _queue = new("QUEUE")
    {
        Description = "Only jobs in this queue.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string[]> _state = new("--state")
    {
        Description = "Only jobs in this state. Repeat to match any of several states.",
        HelpName = "STATE",
    };
    private readonly Option<string?> _type = new("--type") { Description = "Only jobs of this type.", HelpName = "TYPE" };
    private readonly Option<string[]> _tag = new("--tag")
    {
        Description = "Only jobs with this tag. Repeat to require several tags.",
        HelpName = "TAG",
    };
    private readonly Option<string?> _group = new("--group") { Description = "Only jobs in this group.", HelpName = "NAME" };
    private readonly Option<string?> _uniqueKey = new("--unique-key")
    {
        Description = "Only jobs that were enqueued with this unique key.",
        HelpName = "KEY",
    };
    private readonly Option<string?> _parent = new("--parent")
    {
        Description = "Only the follow-up jobs, children and events that this job created.",
        HelpName = "ID",
    };
    private readonly Option<string?> _tree = new("--tree")
    {
        Description = "Only this job, the children of its waits at any depth, and their events.",
        HelpName = "ID",
    };
    private readonly Option<string?> _worker = new("--worker")
    {
        Description = "Only jobs whose current or last lease belongs to this worker.",
        HelpName = "NAME",
    };
    private readonly Option<string?> _payload = new("--payload-contains")
    {
        Description = "Only jobs whose payload contains this text.",
        HelpName = "TEXT",
    };
    private readonly Option<string?> _error = new("--error-contains")
    {
        Description = "Only jobs whose error contains this text.",
        HelpName = "TEXT",
    };

    private readonly Option<string[]> _id = new("--id")
    {
        Description = "Only the job with this id. Repeat to match any of up to 100 jobs.",
        HelpName = "ID",
    };
    private readonly Option<string?> _schedule = new("--schedule")
    {
        Description = "Only jobs that this schedule created.",
        HelpName = "NAME",
    };
    private readonly Option<DateTimeOffset?> _createdAfter = TimeOption(
        "--created-after",
        "Only jobs that were enqueued after this time (RFC 3339; UTC if there is no offset), or in the last period such as 2h."
    );
    private readonly Option<DateTimeOffset?> _createdBefore = TimeOption(
        "--created-before",
        "Only jobs that were enqueued before this time, or longer ago than a period such as 2h."
    );
    private readonly Option<DateTimeOffset?> _failedAfter = TimeOption(
        "--failed-after",
        "Only dead or retrying jobs that last failed after this time, or in the last period such as 2h."
    );
    private readonly Option<DateTimeOffset?> _failedBefore = TimeOption(
        "--failed-before",
        "Only dead or retrying jobs that last failed before this time, or longer ago than a period such as 2h."
    );

    private readonly Option<bool> _retrying = new("--retrying")
    {
        Description = "Only jobs that are waiting to be retried after a failed attempt. With false, only the others.",
    };

    private readonly Option<bool> _holdsGroup = new("--holds-group") { Description = "Only dead jobs that hold their groups." };

    private readonly Option<bool> _unreadMessages = new("--unread-messages")
    {
        Description = "Only jobs that succeeded with unread messages.",
    };

    private readonly Option<string?> _holdsLimit = new("--holds-limit")
    {
        Description = "Only running jobs that hold a permit of this limit, or of any limit with a prefix such as 'customer:*'.",
        HelpName = "NAME",
    };

    /// <summary>The accepted state names, including "running", which the dashboard uses for leased jobs.</summary>
    private static readonly Dictionary<string, JobState> States = new(
        Enum.GetValues<JobState>()
            .Where(state => state != JobState.Unknown)
            .Select(state => KeyValuePair.Create(JobCommand.StateName(state), state)),
        StringComparer.Ordinal
    )
    {
        ["running"] = JobState.Leased,
    };

    /// <param name="action">The action of a bulk change, or null for a listing or a count.</param>
    public JobFilterOptions(BulkAction? action = null)
    {
        _state.AcceptOnlyFromAmong([.. States.Keys]);
        // These are hidden and not omitted, because the parser would mistake them for the queue, and report their values.
        _tree.Hidden = action is not (null or BulkAction.Cancel);
        _holdsLimit.Hidden = action is not null;
    }

    public Symbol[] Symbols =>
        [
            _queue,
            _state,
            _type,
            _tag,
            _group,
            _uniqueKey,
            _id,
            _schedule,
            _parent,
            _worker,
            _payload,
            _error,
            _createdAfter,
            _createdBefore,
            _failedAfter,
            _failedBefore,
            _retrying,
            _holdsGroup,
            _unreadMessages,
            _tree,
            _holdsLimit,
        ];

    public JobFilter Read(ParseResult parsed)
    {
        var filter = new JobFilter();
        if (parsed.GetValue(_state) is [_, ..] states)
            filter = filter with { States = [.. states.Select(state => States[state])] };
        if (parsed.GetValue(_tag) is [_, ..] tags)
            filter = filter with { Tags = tags };
        if (parsed.GetValue(_id) is [_, ..] ids)
            filter = filter with { Ids = ids };
        AddFlag(_retrying, value => filter with { Retrying = value });
        AddFlag(_holdsGroup, value => filter with { HoldsGroup = value });
        AddFlag(_unreadMessages, value => filter with { HasUnreadMessages = value });
        AddTime(_createdAfter, value => filter with { CreatedAfter = value });
        AddTime(_createdBefore, value => filter with { CreatedBefore = value });
        AddTime(_failedAfter, value => filter with { FailedAfter = value });
        AddTime(_failedBefore, value => filter with { FailedBefore = value });
        Add(parsed.GetValue(_schedule), _schedule, value => filter with { Schedule = value });
        Add(parsed.GetValue(_queue), _queue, value => filter with { Queue = value });
        Add(parsed.GetValue(_type), _type, value => filter with { Type = value });
        Add(parsed.GetValue(_group), _group, value => filter with { Group = value });
        Add(parsed.GetValue(_uniqueKey), _uniqueKey, value => filter with { UniqueKey = value });
        Add(parsed.GetValue(_parent), _parent, value => filter with { Parent = value });
        Add(parsed.GetValue(_tree), _tree, value => filter with { Tree = value });
        Add(parsed.GetValue(_worker), _worker, value => filter with { Worker = value });
        Add(parsed.GetValue(_payload), _payload, value => filter with { PayloadContains = value });
        Add(parsed.GetValue(_error), _error, value => filter with { ErrorContains = value });
        Add(parsed.GetValue(_holdsLimit), _holdsLimit, value => filter with { HoldsLimit = value });
        return filter;

        void Add(string? value, Symbol symbol, Func<string, JobFilter> narrow)
        {
            if (value is not null)
                filter = value.Length > 0 ? narrow(value) : throw new UsageException($"{symbol.Name} must not be empty.");
        }

        void AddFlag(Option<bool> option, Func<bool, JobFilter> narrow) =>
            filter = parsed.GetResult(option) is { Implicit: false } ? narrow(parsed.GetValue(option)) : filter;

        void AddTime(Option<DateTimeOffset?> option, Func<DateTimeOffset, JobFilter> narrow) =>
            filter = parsed.GetValue(option) is { } time ? narrow(time) : filter;
    }

    /// <summary>Creates an option whose value is a timestamp, or a duration that stands for the time that long ago.</summary>
    private static Option<DateTimeOffset?> TimeOption(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "TIME",
            CustomParser = static result =>
            {
                string text = result.Tokens.Single().Value;
                DateTimeOffset now = DateTimeOffset.UtcNow;
                if (Durations.Parse(text) is { } ago && ago < now - DateTimeOffset.UnixEpoch)
                    return now - ago;
                if (Times.Parse(text) is { } time)
                    return time;
                result.AddError(
                    $"\"{text}\" is not a valid time; use a value such as 2030-01-31T14:00Z, or 2h for two hours ago."
                );
                return null;
            },
        };
}
