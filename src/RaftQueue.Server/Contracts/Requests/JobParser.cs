using System.Buffers;
using System.Buffers.Text;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses one job of an enqueue request. The result points into the body and the scratch buffers.</summary>
/// <param name="traceParent">The request's trace context, or empty.</param>
/// <param name="dependencies">Null if the jobs cannot have dependencies.</param>
public sealed class JobParser(
    RequestLimits limits,
    RequestScratch scratch,
    ReadOnlyMemory<byte> traceParent,
    DependencyParser? dependencies = null
)
{
    private static readonly Fields UniqueNames = new("key", "until", "windowMs", "onConflict", "maxDelayMs");
    private static readonly Fields UntilValues = new("leased", "finished", "window");
    private static readonly Fields ConflictValues = new("return", "reject", "replace");
    private static readonly Fields RetryNames = new("backoff", "baseMs", "maxMs", "jitter");
    private static readonly Fields NewStates = new("dead");
    private static readonly Fields Backoffs = new("exponential", "linear", "fixed");

    private readonly RequestErrors _errors = scratch.Errors;
    private readonly ContentParser _content = new(limits, scratch, traceParent);

    /// <inheritdoc cref="ContentParser.AllowsNullHeaders"/>
    public bool AllowsNullHeaders
    {
        init => _content.AllowsNullHeaders = value;
        get => _content.AllowsNullHeaders;
    }

    /// <summary>
    /// The member names allowed in the body of an enqueue request. <c>jobs</c>, the list of a batch, is allowed only at the top
    /// level.
    /// </summary>
    internal static readonly string[] Members =
    [
        "jobs",
        "payload",
        "payloadBase64",
        "payloadBytes",
        "contentType",
        .. ContentField.All.Select(field => field.Name),
        "priority",
        "delayMs",
        "runAt",
        "unique",
        "maxAttempts",
        "retry",
        "expireAfterMs",
        "keepMs",
        "keepDeadMs",
        "group",
        "limits",
        "timeoutMs",
        "dependsOn",
        "onDependencyFailure",
        "ref",
        "external",
        "state",
        "error",
    ];

    public static Fields Names { get; } =
        new([.. Members, "parent", "parentRevision", "deduplicationKey"])
        {
            Remark = "application data goes under \"payload\"; ",
        };

    /// <summary>The parser for the jobs' dependencies, or null if the request does not allow dependencies.</summary>
    public DependencyParser? Dependencies => dependencies;

    /// <summary>Whether the jobs are those of a batch, which can have deduplication keys.</summary>
    public bool IsInBatch { get; set; }

    /// <summary>The deduplication key of the job that was read last, or null.</summary>
    public byte[]? DeduplicationKey { get; private set; }

    /// <summary>Reads the reader's current value as a job. If errors are recorded, the job must not be used.</summary>
    public void Read(scoped ref ValueReader reader, ref JobSpec job)
    {
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        Begin();
        while (members.Next(ref reader, out string name))
            ReadField(ref reader, ref job, name);
        Finish(ref job);
    }

    /// <summary>Resets the parser. Call this before reading each job.</summary>
    public void Begin()
    {
        _content.Begin();
        DeduplicationKey = null;
        dependencies?.Begin();
        scratch.Payload.Clear();
        scratch.Limits.Clear();
    }

    public void ReadField(scoped ref ValueReader reader, ref JobSpec job, string name)
    {
        switch (name)
        {
            case "payload":
                ReadPayload(ref reader, ref job);
                break;
            case "payloadBase64":
                ReadBase64(ref reader, ref job);
                break;
            case "payloadBytes":
                ReadBytes(ref reader, ref job);
                break;
            case "contentType":
                job.ContentType = FieldReading.String(ref reader, _errors, name, RequestLimits.ContentTypeBytes);
                break;
            case "priority":
                job.Priority = (int?)FieldReading.Integer(ref reader, _errors, name, 0, JobLimits.MaxPriority);
                break;
            case "delayMs":
                job.DelayMs = FieldReading.Duration(ref reader, _errors, name);
                break;
            case "runAt":
                job.RunAtMs = FieldReading.Time(ref reader, _errors, name);
                break;
            case "unique":
                ReadUnique(ref reader, ref job);
                break;
            case "maxAttempts":
                job.MaxAttempts = (int?)FieldReading.Integer(ref reader, _errors, name, 1, RequestLimits.MaxAttempts);
                break;
            case "retry":
                job.Retry = ReadRetry(ref reader);
                break;
            case "expireAfterMs" or "keepMs" or "keepDeadMs" or "timeoutMs":
                ReadTimeLimit(ref reader, ref job, name);
                break;
            case "group":
                job.Group = FieldReading.String(ref reader, _errors, name, limits.KeyBytes);
                break;
            case "limits":
                ReadLimits(ref reader, ref job, name);
                break;
            case "external":
                job.IsExternal = FieldReading.Bool(ref reader, _errors, name) ?? false;
                break;
            case "dependsOn" or "onDependencyFailure" or "ref" or "state" or "error" or "parent" or "parentRevision":
                ReadEnqueueOnlyField(ref reader, ref job, name);
                break;
            case "deduplicationKey":
                ReadDeduplicationKey(ref reader, name);
                break;
            case "jobs":
                FieldReading.Reject(ref reader, _errors, name, "A job cannot contain other jobs.");
                break;
            default:
                _content.Read(ref reader, ContentField.Named(name)!);
                break;
        }
    }

    private void ReadEnqueueOnlyField(scoped ref ValueReader reader, ref JobSpec job, string name)
    {
        if (dependencies is null)
        {
            if (!reader.TryTakeNull())
                FieldReading.Reject(ref reader, _errors, name, "Is only allowed when a job is enqueued directly.");
            return;
        }

        switch (name)
        {
            case "dependsOn" or "onDependencyFailure" or "ref":
                dependencies.ReadField(ref reader, name);
                break;
            case "state":
                job.IsDead = FieldReading.Choice(ref reader, _errors, name, NewStates) is not null;
                break;
            case "error":
                if (FieldReading.TryTakeDiagnostic(ref reader, _errors, name, out ReadOnlySpan<byte> error))
                    job.Error = TextRules.Truncate(error, limits.ErrorBytes);
                break;
            case "parentRevision":
                job.ParentRevision = FieldReading.Integer(ref reader, _errors, name, 0, uint.MaxValue) ?? 0;
                break;
            case "parent" when FieldReading.TryTakeText(ref reader, _errors, name, out ReadOnlySpan<byte> text):
                if (JobId.TryParse(text, out JobId parent))
                    job.Parent = parent;
                else
                    _errors.Add(name, "Is not a job id.");
                break;
        }
    }

    private void ReadDeduplicationKey(scoped ref ValueReader reader, string name)
    {
        if (FieldReading.String(ref reader, _errors, name, limits.KeyBytes) is not { IsEmpty: false } key)
            return;
        DeduplicationKey = key.ToArray();
        if (!IsInBatch)
            _errors.Add(name, "Is only allowed for the jobs of a batch.");
    }

    private void ReadTimeLimit(scoped ref ValueReader reader, ref JobSpec job, string name)
    {
        switch (name)
        {
            case "expireAfterMs":
                job.ExpireAfterMs = FieldReading.Duration(ref reader, _errors, name, 1);
                break;
            case "keepMs":
                job.KeepMs = FieldReading.Duration(ref reader, _errors, name);
                break;
            case "keepDeadMs":
                job.KeepDeadMs = FieldReading.Duration(ref reader, _errors, name);
                break;
            case "timeoutMs":
                job.TimeoutMs = FieldReading.Duration(ref reader, _errors, name, 1);
                break;
        }
    }

    /// <summary>Completes a job and validates the rules that involve several members.</summary>
    public void Finish(ref JobSpec job)
    {
        if (job.PayloadKind != PayloadKind.Bytes && !job.ContentType.IsEmpty)
            _errors.Add("contentType", "Is only allowed with payloadBase64; payload is always JSON.");
        if (job.DelayMs is not null && job.RunAtMs is not null)
            _errors.Add("runAt", "delayMs and runAt are mutually exclusive.");
        job.Content = _content.Finish();
        if (dependencies is not null)
            job.DependsOn = dependencies.Finish();
        if (!job.IsDead && !job.Error.IsEmpty)
            _errors.Add("error", "Is only allowed with \"state\": \"dead\".");
        if (job.IsDead && !job.DependsOn.IsEmpty)
            _errors.Add("dependsOn", "A dead job cannot have dependencies.");
        if (job.IsExternal && !job.DependsOn.IsEmpty)
            _errors.Add("dependsOn", "An external job cannot have dependencies.");
        if (job.Parent is not null && !job.IsExternal)
            _errors.Add("parent", "Is only allowed with \"external\": true.");
        if (job.ParentRevision != 0 && job.Parent is null)
            _errors.Add("parentRevision", "Is only allowed with parent.");
    }

    /// <summary>Reads the jitter as a fraction of the delay and returns it in millionths.</summary>
    public static int? ReadJitter(scoped ref ValueReader reader, RequestErrors errors, string? name)
    {
        if (reader.TryTakeNull())
            return null;
        bool isNumber = reader.TryTakeNumber(out double jitter);
        if (isNumber && jitter is >= 0 and <= 10)
            return (int)Math.Round(jitter * 1_000_000);
        errors.Add(name, "Must be a number from 0 to 10.");
        if (!isNumber)
            reader.Skip();
        return null;
    }

    /// <summary>Reads a retry policy. Omitted members take their default values.</summary>
    private RetryPolicy? ReadRetry(scoped ref ValueReader reader)
    {
        if (reader.TryTakeNull() || !RetryNames.TryOpen(ref reader, _errors, "retry", out ObjectMembers members))
            return null;
        RetryPolicy policy = RetryPolicy.Default;
        while (members.Next(ref reader, out string name))
        {
            policy = name switch
            {
                "backoff" => policy with
                {
                    Backoff = (BackoffKind)(FieldReading.Choice(ref reader, _errors, name, Backoffs) ?? (int)policy.Backoff),
                },
                "baseMs" => policy with { BaseMs = FieldReading.Duration(ref reader, _errors, name) ?? policy.BaseMs },
                "maxMs" => policy with { MaxMs = FieldReading.Duration(ref reader, _errors, name) ?? policy.MaxMs },
                _ => policy with { JitterPpm = ReadJitter(ref reader, _errors, name) ?? policy.JitterPpm },
            };
        }

        return policy;
    }

    private void ReadPayload(scoped ref ValueReader reader, ref JobSpec job)
    {
        if (reader.TryTakeNull())
            return;
        if (!reader.TryTakeJsonText(out ReadOnlySpan<byte> text, out string? error))
        {
            FieldReading.Reject(ref reader, _errors, "payload", Sentence(error));
            return;
        }

        SetPayload(ref job, PayloadKind.Json, text, "payload");
    }

    private void ReadBase64(scoped ref ValueReader reader, ref JobSpec job)
    {
        const string Name = "payloadBase64";
        if (reader.Format == BodyFormat.MessagePack)
        {
            FieldReading.Reject(ref reader, _errors, Name, "In MessagePack, send bytes as payloadBytes (a bin).");
            return;
        }

        if (!FieldReading.TryTakeText(ref reader, _errors, Name, out ReadOnlySpan<byte> text))
            return;
        Span<byte> buffer = scratch.Payload.GetSpan(Base64.GetMaxDecodedFromUtf8Length(text.Length) + 1);
        if (Base64.DecodeFromUtf8(text, buffer, out _, out int written) != OperationStatus.Done)
        {
            _errors.Add(Name, "Must be padded base64 (RFC 4648, section 4).");
            return;
        }

        scratch.Payload.Advance(written);
        SetPayload(ref job, PayloadKind.Bytes, scratch.Payload.WrittenSpan, Name);
    }

    private void ReadBytes(scoped ref ValueReader reader, ref JobSpec job)
    {
        const string Name = "payloadBytes";
        if (reader.Format == BodyFormat.Json)
        {
            FieldReading.Reject(ref reader, _errors, Name, "In JSON, send bytes as payloadBase64.");
            return;
        }

        if (reader.TryTakeNull())
            return;
        if (reader.TryTakeBinary(out ReadOnlySpan<byte> bytes))
            SetPayload(ref job, PayloadKind.Bytes, bytes, Name);
        else
            FieldReading.Reject(ref reader, _errors, Name, "Must be a bin.");
    }

    private void SetPayload(ref JobSpec job, PayloadKind kind, ReadOnlySpan<byte> payload, string name)
    {
        if (payload.Length > limits.PayloadBytes)
        {
            _errors.Add(
                ProblemCode.PayloadTooLarge,
                name,
                $"Must be at most {limits.PayloadBytes} bytes, but is {payload.Length}."
            );
            return;
        }

        if (job.PayloadKind != PayloadKind.None)
            _errors.Add("payload", "A job's payload is either JSON or bytes, not both.");
        job.PayloadKind = kind;
        job.Payload = payload;
    }

    /// <summary>Reads a list of distinct limit names.</summary>
    private void ReadLimits(scoped ref ValueReader reader, ref JobSpec job, string limits)
    {
        if (
            reader.TryTakeNull() || !ArrayItems.TryOpen(ref reader, _errors, limits, 0, JobLimits.MaxLimits, out ArrayItems items)
        )
            return;
        var writer = new MessagePackWriter(scratch.Limits);
        writer.WriteArrayHeader(ushort.MaxValue);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        while (items.Next(ref reader))
        {
            if (!FieldReading.TryTakeText(ref reader, _errors, null, out ReadOnlySpan<byte> name))
                continue;
            if (!QueueName.IsValid(name))
                _errors.Add("Must have 1 to 128 ASCII letters, digits, '.', '_', ':' or '-'.");
            else if (!seen.Add(Encoding.ASCII.GetString(name)))
                _errors.Add("Duplicate name.");
            else
                writer.WriteString(name);
        }

        MessagePackPatching.SetCount(scratch.Limits, 0, seen.Count);
        job.Limits = seen.Count == 0 ? default : scratch.Limits.WrittenSpan;
    }

    private void ReadUnique(scoped ref ValueReader reader, ref JobSpec job)
    {
        if (reader.TryTakeNull() || !UniqueNames.TryOpen(ref reader, _errors, "unique", out ObjectMembers members))
            return;
        int before = _errors.Count;
        long? window = null;
        job.UniqueUntil = UniqueUntil.Finished;
        while (members.Next(ref reader, out string name))
        {
            switch (name)
            {
                case "key":
                    job.UniqueKey = FieldReading.String(ref reader, _errors, name, limits.KeyBytes);
                    break;
                case "until":
                    job.UniqueUntil = (UniqueUntil)(
                        FieldReading.Choice(ref reader, _errors, name, UntilValues) ?? (int)UniqueUntil.Finished
                    );
                    break;
                case "maxDelayMs":
                    job.UniqueMaxDelayMs = FieldReading.Duration(ref reader, _errors, name, 0);
                    break;
                case "windowMs":
                    window = FieldReading.Duration(ref reader, _errors, name, 1);
                    break;
                default:
                    job.OnConflict = (ConflictChoice)(FieldReading.Choice(ref reader, _errors, name, ConflictValues) ?? 0);
                    break;
            }
        }

        job.UniqueWindowMs = window ?? 0;
        if (_errors.Count == before)
            CheckUnique(job, window);
    }

    private void CheckUnique(in JobSpec job, long? window)
    {
        bool isWindow = job.UniqueUntil == UniqueUntil.Window;
        _errors.Enter("unique");
        if (job.UniqueKey.IsEmpty)
            _errors.Add("key", "This field is required.");
        if (job.UniqueMaxDelayMs is not null && job.OnConflict != ConflictChoice.Replace)
            _errors.Add("maxDelayMs", "Is only allowed with \"onConflict\": \"replace\".");
        if (isWindow && window is null)
            _errors.Add("windowMs", "This field is required if until is \"window\".");
        if (!isWindow && window is not null)
            _errors.Add("windowMs", "Is only allowed with \"until\": \"window\".");
        _errors.Leave();
    }

    private static string Sentence(string? error) => error is null ? "" : char.ToUpperInvariant(error[0]) + error[1..] + ".";
}
