using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Parses responses that contain one item per job. With <see cref="ClientJson"/>, which boxes every member of a record with
/// <c>init</c> accessors, a worker with empty handlers needs about 75% more CPU time per job. This reader only knows the common
/// members. An item with any other member falls back to <see cref="ClientJson"/>, so adding a member requires no change here.
/// </summary>
/// <remarks>
/// Throws <see cref="JsonException"/>, <see cref="InvalidOperationException"/> or <see cref="FormatException"/> if the response
/// is malformed.
/// </remarks>
internal ref struct ReplyReader
{
    private const int MaxNameLength = 16;
    private const int MaxItems = 1000;

    private readonly ReadOnlySpan<byte> _body;
    private readonly Span<char> _name;

    // The lease tokens of the request. The results repeat them in order, so the strings are reused.
    private readonly IEnumerator<string>? _tokens;
    private Utf8JsonReader _json;

    // The queue, type and worker last read. They are usually the same for all jobs in a response, so the strings are reused.
    private string? _queue,
        _type,
        _worker;

    // The attempts of the previous job. They are immutable, and equal for all jobs that a response leases for the first time.
    private IReadOnlyList<Attempt> _attempts = [];
    private ReadOnlySpan<byte> _attemptsJson;

    private ReplyReader(ReadOnlySpan<byte> body, IEnumerable<string>? tokens = null)
    {
        _body = body;
        _tokens = tokens?.GetEnumerator();
        _name = new char[MaxNameLength];
        _json = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = ClientJson.MaxDepth });
        _json.Read();
    }

    /// <summary>
    /// Reads the object at the current position. Returns null if it has an unknown member or lacks a required one.
    /// </summary>
    private delegate T? ItemReader<T>(ref ReplyReader reader);

    /// <summary>Reads the response to a batch enqueue.</summary>
    public static IReadOnlyList<EnqueuedJob> Enqueued(ReadOnlySpan<byte> body) =>
        new ReplyReader(body).Reply(static (ref reader) => reader.EnqueuedJob(), static () => ClientJson.Default.EnqueuedJob).Jobs
        ?? throw MissingMember("jobs");

    public static LeaseReply Leased(ReadOnlySpan<byte> body, IEnumerable<string>? tokens = null)
    {
        (List<JobInfo>? jobs, List<LeaseResult>? results) = new ReplyReader(body, tokens).Reply(
            static (ref reader) => reader.Job(),
            static () => ClientJson.Default.JobInfo
        );
        return new LeaseReply(jobs ?? throw MissingMember("jobs"), results);
    }

    /// <summary>Reads the response to acks, nacks, extends, releases or reschedules.</summary>
    public static IReadOnlyList<LeaseResult> Results(ReadOnlySpan<byte> body, IEnumerable<string>? tokens = null) =>
        new ReplyReader(body, tokens).Reply(static (ref reader) => reader.Job(), static () => ClientJson.Default.JobInfo).Results
        ?? throw MissingMember("results");

    private static JsonException MissingMember(string member) => new($"The '{member}' property is missing.");

    private (List<T>? Jobs, List<LeaseResult>? Results) Reply<T>(ItemReader<T> job, Func<JsonTypeInfo<T>> fallback)
    {
        (List<T>? jobs, List<LeaseResult>? results) = (null, null);
        Expect(JsonTokenType.StartObject);
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "jobs")
                jobs = Items(job, fallback);
            else if (name is "results")
                results = Items(static (ref reader) => reader.LeaseResult(), static () => ClientJson.Default.LeaseResult);
            else
                _json.Skip();
        }

        return (jobs, results);
    }

    /// <summary>Reads a JSON array of objects.</summary>
    /// <param name="fastPath">The hand-written reader, which is tried first for each item.</param>
    /// <param name="fallback">
    /// Returns the serializer metadata for items that the fast path cannot read. It is a function because creating the metadata
    /// takes longer than reading thousands of jobs.
    /// </param>
    private List<T> Items<T>(ItemReader<T> fastPath, Func<JsonTypeInfo<T>> fallback)
    {
        var items = new List<T>();
        bool isTopLevel = _json.CurrentDepth == 1;
        Expect(JsonTokenType.StartArray);
        while (NextItem())
        {
            Expect(JsonTokenType.StartObject);
            Utf8JsonReader start = _json;
            if (fastPath(ref this) is not { } item)
            {
                _json = start;
                item = JsonSerializer.Deserialize(ref _json, fallback())!;
            }

            // The items of a response have similar lengths, so the first one predicts their number.
            if (isTopLevel && items.Count == 0)
                items.Capacity = (int)
                    Math.Min(MaxItems, (_body.Length - start.TokenStartIndex) / (_json.BytesConsumed - start.TokenStartIndex));
            items.Add(item);
        }

        return items;
    }

    private EnqueuedJob? EnqueuedJob()
    {
        string? id = null;
        JobState state = default;
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "id")
                id = _json.GetString();
            else if (name is "state")
                state = State();
            else
                return null;
        }

        return id is null ? null : new EnqueuedJob { Id = id, State = state };
    }

    private LeaseResult? LeaseResult()
    {
        string? sent = _tokens?.MoveNext() == true ? _tokens.Current : null;
        string? token = null;
        bool isOk = false;
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "token")
                token = Shared(ref sent);
            else if (name is "status")
                isOk = _json.ValueTextEquals("ok"u8);
            else
                return null;
        }

        return token is not null && isOk ? new LeaseResult { Token = token, Status = LeaseStatus.Ok } : null;
    }

    private JobInfo? Job()
    {
        var job = new JobBuilder();
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (!TryReadStringMember(name, ref job) && !TryReadOtherMember(name, ref job))
                return null;
        }

        return job.ToJob();
    }

    private bool TryReadStringMember(scoped ReadOnlySpan<char> name, scoped ref JobBuilder job)
    {
        switch (name)
        {
            case "id":
                job.Id = _json.GetString();
                return true;
            case "queue":
                job.Queue = Shared(ref _queue);
                return true;
            case "type":
                job.Type = Shared(ref _type);
                return true;
            case "source":
                job.Source = _json.GetString();
                return true;
            case "group":
                job.Group = _json.GetString();
                return true;
            case "parent":
                job.Parent = _json.GetString();
                return true;
            case "uniqueKey":
                job.UniqueKey = _json.GetString();
                return true;
            case "error":
                job.Error = _json.GetString();
                return true;
            default:
                return false;
        }
    }

    private bool TryReadOtherMember(scoped ReadOnlySpan<char> name, scoped ref JobBuilder job)
    {
        switch (name)
        {
            case "state":
                job.State = State();
                return true;
            case "priority":
                job.Priority = _json.GetInt32();
                return true;
            case "attempt":
                job.Attempt = _json.GetInt32();
                return true;
            case "maxAttempts":
                job.MaxAttempts = _json.GetInt32();
                return true;
            case "failures":
                job.Failures = _json.GetInt32();
                return true;
            case "runs":
                job.Runs = _json.GetInt64();
                return true;
            case "version":
                job.Version = _json.GetInt64();
                return true;
            case "createdAt":
                job.CreatedAt = _json.GetDateTimeOffset();
                return true;
            case "runAt":
                job.RunAt = _json.GetDateTimeOffset();
                return true;
            case "startedAt":
                job.StartedAt = _json.GetDateTimeOffset();
                return true;
            case "tags":
                job.Tags = Strings();
                return true;
            case "limits":
                job.Limits = Strings();
                return true;
            case "headers":
                job.Headers = StringMap();
                return true;
            case "payload":
                job.Payload = Json();
                return true;
            case "attempts":
                job.Attempts = Attempts();
                return true;
            case "lease" when Lease() is { } read:
                job.Lease = read;
                return true;
            default:
                return false;
        }
    }

    private IReadOnlyList<Attempt> Attempts()
    {
        int start = (int)_json.TokenStartIndex;
        if (!_attemptsJson.IsEmpty && _body[start..].StartsWith(_attemptsJson))
        {
            _json.Skip();
            return _attempts;
        }

        _attempts = Items(static (ref reader) => reader.Attempt(), static () => ClientJson.Default.Attempt).AsReadOnly();
        _attemptsJson = _body[start..(int)_json.BytesConsumed];
        return _attempts;
    }

    /// <summary>
    /// Reads an attempt that is still running. Returns null for a finished attempt, which has additional members.
    /// </summary>
    private Attempt? Attempt()
    {
        (int number, string? worker, DateTimeOffset startedAt, string? outcome) = (0, null, default, null);
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "attempt")
                number = _json.GetInt32();
            else if (name is "worker")
                worker = Shared(ref _worker);
            else if (name is "startedAt")
                startedAt = _json.GetDateTimeOffset();
            else if (name is "outcome")
                outcome = _json.ValueTextEquals("running"u8) ? "running" : _json.GetString();
            else
                return null;
        }

        return new Attempt
        {
            Number = number,
            Worker = worker,
            StartedAt = startedAt,
            Outcome = outcome,
        };
    }

    private LeaseInfo? Lease()
    {
        Expect(JsonTokenType.StartObject);
        (string? token, long fence, DateTimeOffset expiresAt, TimeSpan? remaining) = (null, 0, default, null);
        TimeSpan? timeout = null;
        (bool blocksOthers, bool acceptsPatches) = (false, false);
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "token")
                token = _json.GetString();
            else if (name is "fence")
                fence = _json.GetInt64();
            else if (name is "expiresAt")
                expiresAt = _json.GetDateTimeOffset();
            else if (name is "remainingMs")
                remaining = MillisecondsConverter.FromMilliseconds(_json.GetInt64());
            else if (name is "blocksOthers")
                blocksOthers = _json.GetBoolean();
            else if (name is "acceptsPatches")
                acceptsPatches = _json.GetBoolean();
            else if (name is "timeoutMs")
                timeout = MillisecondsConverter.FromMilliseconds(_json.GetInt64());
            else
                return null;
        }

        return new LeaseInfo
        {
            Token = token,
            Fence = fence,
            ExpiresAt = expiresAt,
            Remaining = remaining,
            Timeout = timeout,
            BlocksOthers = blocksOthers,
            AcceptsPatches = acceptsPatches,
        };
    }

    private readonly JobState State() =>
        _json.ValueTextEquals("leased"u8) ? JobState.Leased
        : _json.ValueTextEquals("ready"u8) ? JobState.Ready
        : SnakeCaseEnumConverter<JobState>.Parse(_json.GetString());

    private readonly string? Shared(ref string? last) =>
        last is not null && _json.ValueTextEquals(last) ? last : last = _json.GetString();

    private IReadOnlyList<string> Strings()
    {
        List<string>? strings = null;
        Expect(JsonTokenType.StartArray);
        while (NextItem())
            (strings ??= []).Add(_json.GetString()!);
        return strings is null ? Array.Empty<string>() : strings;
    }

    private IReadOnlyDictionary<string, string> StringMap()
    {
        Dictionary<string, string>? strings = null;
        Expect(JsonTokenType.StartObject);
        while (_json.Read() && _json.TokenType == JsonTokenType.PropertyName)
        {
            string name = _json.GetString()!;
            _json.Read();
            (strings ??= new(StringComparer.Ordinal))[name] = _json.GetString()!;
        }

        return strings is null ? ImmutableDictionary<string, string>.Empty : strings;
    }

    private JsonText? Json()
    {
        if (_json.TokenType == JsonTokenType.Null)
            return null;
        int start = (int)_json.TokenStartIndex;
        _json.Skip();
        return new JsonText(_body[start..(int)_json.BytesConsumed]);
    }

    /// <summary>
    /// Advances to the value of the next member, or returns false at the end of the object. A name that is longer than any known
    /// name is returned as empty.
    /// </summary>
    private bool NextMember(out ReadOnlySpan<char> name)
    {
        name = default;
        if (!_json.Read() || _json.TokenType != JsonTokenType.PropertyName)
            return false;
        ReadOnlySpan<byte> utf8 = _json.ValueSpan;
        if (utf8.Length <= MaxNameLength)
        {
            for (int i = 0; i < utf8.Length; i++)
                _name[i] = (char)utf8[i];
            name = _name[..utf8.Length];
        }

        return _json.Read();
    }

    private bool NextItem() => _json.Read() && _json.TokenType != JsonTokenType.EndArray;

    private readonly void Expect(JsonTokenType token)
    {
        if (_json.TokenType != token)
            throw new JsonException($"Expected {token} at byte {_json.TokenStartIndex}, but found {_json.TokenType}.");
    }
}
