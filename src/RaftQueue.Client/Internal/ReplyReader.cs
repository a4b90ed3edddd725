using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// Parses responses that contain one item per job, in a third of the time of <see cref="ClientJson"/>, which boxes every member
/// of a record with <c>init</c> accessors. This reader only knows the common members. An item with any other member falls back to
/// <see cref="ClientJson"/>, so adding a member requires no change here.
/// </summary>
/// <remarks>
/// Throws <see cref="JsonException"/>, <see cref="InvalidOperationException"/> or <see cref="FormatException"/> if the response
/// is malformed.
/// </remarks>
internal ref struct ReplyReader
{
    private const int MaxNameLength = 16;

    private readonly ReadOnlySpan<byte> _body;
    private readonly Span<char> _name;
    private Utf8JsonReader _json;

    // These are usually equal for all jobs in a response, so the jobs share one string.
    private string? _queue,
        _type,
        _worker;

    private ReplyReader(ReadOnlySpan<byte> body)
    {
        _body = body;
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

    /// <summary>Reads the response to a lease request.</summary>
    public static LeaseReply Leased(ReadOnlySpan<byte> body)
    {
        (List<Job>? jobs, List<LeaseResult>? results) = new ReplyReader(body).Reply(
            static (ref reader) => reader.Job(),
            static () => ClientJson.Default.Job
        );
        return new LeaseReply(jobs ?? throw MissingMember("jobs"), results);
    }

    /// <summary>Reads the response to acks, nacks, extends, releases or reschedules.</summary>
    public static IReadOnlyList<LeaseResult> Results(ReadOnlySpan<byte> body) =>
        new ReplyReader(body).Reply(static (ref reader) => reader.Job(), static () => ClientJson.Default.Job).Results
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

    /// <param name="fastPath">The fast path, which is tried first.</param>
    /// <param name="fallback">
    /// The fallback. It is created lazily, because that takes longer than reading thousands of jobs.
    /// </param>
    private List<T> Items<T>(ItemReader<T> fastPath, Func<JsonTypeInfo<T>> fallback)
    {
        var items = new List<T>();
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
        string? token = null;
        bool isOk = false;
        while (NextMember(out ReadOnlySpan<char> name))
        {
            if (name is "token")
                token = _json.GetString();
            else if (name is "status")
                isOk = _json.ValueTextEquals("ok"u8);
            else
                return null;
        }

        return token is not null && isOk ? new LeaseResult { Token = token, Status = LeaseStatus.Ok } : null;
    }

    private Job? Job()
    {
        string? id = null,
            queue = null,
            type = null,
            source = null,
            group = null,
            uniqueKey = null,
            error = null;
        JobState state = default;
        int priority = 0,
            attempt = 0,
            maxAttempts = 0;
        long runs = 0,
            version = 0;
        DateTimeOffset createdAt = default;
        DateTimeOffset? runAt = null,
            startedAt = null;
        IReadOnlyList<string> tags = [],
            limits = [];
        IReadOnlyDictionary<string, string> headers = ImmutableDictionary<string, string>.Empty;
        JsonText? payload = null;
        IReadOnlyList<Attempt> attempts = [];
        LeaseInfo? lease = null;
        while (NextMember(out ReadOnlySpan<char> name))
        {
            switch (name)
            {
                case "id":
                    id = _json.GetString();
                    break;
                case "queue":
                    queue = Shared(ref _queue);
                    break;
                case "type":
                    type = Shared(ref _type);
                    break;
                case "source":
                    source = _json.GetString();
                    break;
                case "group":
                    group = _json.GetString();
                    break;
                case "uniqueKey":
                    uniqueKey = _json.GetString();
                    break;
                case "error":
                    error = _json.GetString();
                    break;
                case "state":
                    state = State();
                    break;
                case "priority":
                    priority = _json.GetInt32();
                    break;
                case "attempt":
                    attempt = _json.GetInt32();
                    break;
                case "maxAttempts":
                    maxAttempts = _json.GetInt32();
                    break;
                case "runs":
                    runs = _json.GetInt64();
                    break;
                case "version":
                    version = _json.GetInt64();
                    break;
                case "createdAt":
                    createdAt = _json.GetDateTimeOffset();
                    break;
                case "runAt":
                    runAt = _json.GetDateTimeOffset();
                    break;
                case "startedAt":
                    startedAt = _json.GetDateTimeOffset();
                    break;
                case "tags":
                    tags = Strings();
                    break;
                case "limits":
                    limits = Strings();
                    break;
                case "headers":
                    headers = StringMap();
                    break;
                case "payload":
                    payload = Json();
                    break;
                case "attempts":
                    attempts = Items(static (ref reader) => reader.Attempt(), static () => ClientJson.Default.Attempt);
                    break;
                case "lease" when Lease() is { } read:
                    lease = read;
                    break;
                default:
                    return null;
            }
        }

        if (id is null || queue is null)
            return null;
        return new Job
        {
            Id = id,
            Queue = queue,
            Type = type,
            Source = source,
            Group = group,
            UniqueKey = uniqueKey,
            Error = error,
            State = state,
            Priority = priority,
            Attempt = attempt,
            MaxAttempts = maxAttempts,
            Runs = runs,
            Version = version,
            CreatedAt = createdAt,
            RunAt = runAt,
            StartedAt = startedAt,
            Tags = tags,
            Limits = limits,
            Headers = headers,
            Payload = payload,
            Attempts = attempts,
            Lease = lease,
        };
    }

    /// <summary>Reads a running attempt.</summary>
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
            else
                return null;
        }

        return new LeaseInfo
        {
            Token = token,
            Fence = fence,
            ExpiresAt = expiresAt,
            Remaining = remaining,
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
        return new JsonText(Encoding.UTF8.GetString(_body[start..(int)_json.BytesConsumed]));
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
