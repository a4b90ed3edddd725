using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses one item of an ack, nack, extend, release or reschedule request: a lease token and its options.</summary>
internal sealed class LeaseVerbItemParser(RequestLimits limits, RequestScratch scratch, LeaseVerb verb, int shards) : IDisposable
{
    /// <summary>
    /// The maximum length of a token string, valid or not. It is limited because the response echoes each token.
    /// </summary>
    private const int MaxTokenBytes = 256;

    private const long MaxSequence = (1L << 53) - 1; // The largest integer that every JSON library represents exactly.

    private static readonly TextExemptions Diagnostics = new("/logs", "/error", "/reason", "/then/*/error");

    private static readonly Dictionary<LeaseVerb, Fields> Names = new()
    {
        [LeaseVerb.Ack] = new("token", "result", "then", "logs", "unlessCancelled"),
        [LeaseVerb.Nack] = new(
            "token",
            "error",
            "delayMs",
            "dead",
            "then",
            "thenOnlyIfDead",
            "logs",
            "resumeState",
            "resumePatch",
            "resumeBase",
            "resumeSequence",
            "progressed"
        ),
        [LeaseVerb.Extend] = new(
            "token",
            "leaseMs",
            "progress",
            "progressSequence",
            "logs",
            "resumeState",
            "resumePatch",
            "resumeBase",
            "resumeSequence",
            "progressed"
        ),
        [LeaseVerb.Release] = new(
            "token",
            "delayMs",
            "reason",
            "started",
            "resumeState",
            "resumePatch",
            "resumeBase",
            "resumeSequence",
            "progressed",
            "then",
            "dependsOn",
            "onDependencyFailure",
            "awaitMessage"
        ),
        [LeaseVerb.Reschedule] = new(
            "token",
            "delayMs",
            "runAt",
            "payload",
            "payloadBase64",
            "payloadBytes",
            "contentType",
            "priority",
            "then",
            "logs",
            "readMessages"
        ),
    };

    private readonly RequestErrors _errors = scratch.Errors;
    private readonly RequestErrors _values = new();
    private readonly JobParser _jobs = new(limits, scratch, default);
    private Dictionary<string, Problem>? _rejections;
    private FollowUpParser? _followUps;
    private LogParser? _logs;

    /// <summary>The operations that take a lease token: ack, nack, extend, release and reschedule.</summary>
    public static IReadOnlyCollection<LeaseVerb> Verbs => Names.Keys;

    private FollowUpParser FollowUps => _followUps ??= new FollowUpParser(limits, shards);

    /// <summary>One parsed item. It points into the body and the scratch buffers.</summary>
    public ref struct Draft
    {
        public ReadOnlySpan<byte> Token;

        public LeaseUpdate Update;

        public long? ResumeBase;

        /// <summary>
        /// The validation error in one of the item's values, or null if there is none. It rejects only this lease token, with the
        /// result <c>invalid</c>, and not the entire request.
        /// </summary>
        public Problem? Rejection;
    }

    /// <summary>Reads one item. Returns false if the entire request is invalid.</summary>
    public bool Read(scoped ref ValueReader reader, ref Draft draft)
    {
        if (!scratch.HasInvalidText || Diagnostics.Check(reader.Peek(), out int at) is not { } error)
            return ReadMembers(ref reader, ref draft);

        // The repaired copy is parsed only to find the token.
        ReadOnlySpan<byte> item = reader.Peek();
        reader.Skip();
        var repaired = new ValueReader(TextRules.RepairJson(item), BodyFormat.Json);
        bool isRead = ReadMembers(ref repaired, ref draft);
        draft.Rejection = Intern(Problem.At(ProblemCode.InvalidRequest, BodyParsing.PointerAt(item, at), $"The text {error}."));
        return isRead;
    }

    private bool ReadMembers(scoped ref ValueReader reader, ref Draft draft)
    {
        int before = _errors.Count;
        if (!Names[verb].TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return false;
        scratch.Payload.Clear();
        _values.Clear();
        _followUps?.Begin();
        while (members.Next(ref reader, out string name))
            ReadField(ref reader, ref draft, name);
        if (!members.Has("token"u8))
            _errors.Add("token", "This field is required.");
        if (_followUps is not null)
            draft.Update.DependsOn = _followUps.Finish();
        if (_followUps is { Errors.Any: true })
            draft.Rejection = Problem.Invalid(_followUps.Errors);
        ValidateItem(ref draft);
        if (_values.Any && draft.Rejection is null)
            draft.Rejection = Problem.Invalid(_values);
        if (draft.Rejection is { } rejection)
            draft.Rejection = Intern(rejection);
        return _errors.Count == before;
    }

    public void Dispose()
    {
        _followUps?.Dispose();
        _logs?.Dispose();
    }

    /// <summary>
    /// Returns a shared instance for errors with the same message. This saves memory if a thousand lease tokens are rejected for
    /// the same reason, because their errors are kept until the commands for the valid tokens have been applied.
    /// </summary>
    private Problem Intern(Problem rejection)
    {
        _rejections ??= [];
        if (_rejections.TryGetValue(rejection.Detail, out Problem? known))
            return known;
        return _rejections[rejection.Detail] = rejection with { Errors = [rejection.Errors[0]] };
    }

    private void ReadField(scoped ref ValueReader reader, ref Draft draft, string name)
    {
        // Null counts as absent, so that it never clears stored data. A result replaces nothing, and may be null.
        if (name is not ("token" or "result") && reader.TryTakeNull())
            return;
        if (CheckType(reader.Kind, name, reader.Format) is { } typeError)
        {
            FieldReading.Reject(ref reader, _errors, name, typeError);
            return;
        }

        switch (name)
        {
            case "token":
                if (!FieldReading.TryTakeText(ref reader, _errors, name, out draft.Token))
                    _errors.Add(name, "Must be a string.");
                else if (draft.Token.Length > MaxTokenBytes)
                    _errors.Add(name, $"Must be at most {MaxTokenBytes} bytes.");
                break;
            case "result":
                draft.Update.Json = ReadJson(ref reader, ref draft.Rejection, name, limits.ResultBytes);
                break;
            case "progress":
                draft.Update.Json = ReadJson(ref reader, ref draft.Rejection, name, limits.ProgressBytes);
                break;
            case "resumeState":
                draft.Update.Resume.State = ReadJson(ref reader, ref draft.Rejection, name, JobLimits.MaxResumeStateBytes);
                break;
            case "resumePatch":
                draft.Update.Patch.Operations = ReadJson(ref reader, ref draft.Rejection, name, JobLimits.MaxResumeStateBytes);
                break;
            case "resumeSequence" or "resumeBase" or "progressSequence":
                SetSequence(ref draft, name, FieldReading.Integer(ref reader, _values, name, 0, MaxSequence));
                break;
            case "error" or "reason":
                if (FieldReading.TryTakeDiagnostic(ref reader, _errors, name, out ReadOnlySpan<byte> error))
                    draft.Update.Error = TextRules.Truncate(error, limits.ErrorBytes);
                break;
            case "dead" or "started" or "progressed" or "thenOnlyIfDead" or "unlessCancelled":
                SetFlag(ref draft.Update, name, FieldReading.Bool(ref reader, _errors, name) ?? false);
                break;
            case "leaseMs":
                draft.Update.LeaseMs = FieldReading.Integer(ref reader, _values, name, limits.MinLeaseMs, limits.MaxLeaseMs);
                break;
            case "delayMs":
                draft.Update.Job.DelayMs = FieldReading.Duration(ref reader, _values, name);
                break;
            case "runAt":
                draft.Update.Job.RunAtMs = FieldReading.Time(ref reader, _values, name);
                break;
            case "then":
                draft.Update.FollowUps = FollowUps.Read(ref reader);
                break;
            case "dependsOn" or "onDependencyFailure":
                FollowUps.ReadWaitField(ref reader, name);
                break;
            case "logs":
                _logs ??= new LogParser();
                draft.Update.Logs = _logs.Read(ref reader);
                break;
            default:
                ReadNextRunField(ref reader, ref draft, name);
                break;
        }
    }

    private void ReadNextRunField(scoped ref ValueReader reader, ref Draft draft, string name)
    {
        if (name == "priority")
            draft.Update.Job.Priority = (int?)FieldReading.Integer(ref reader, _values, name, 0, JobLimits.MaxPriority);
        else if (name == "awaitMessage")
            draft.Update.AwaitMessage = MessagePositionParser.ReadAwaited(ref reader, _values, name);
        else if (name == "readMessages")
            draft.Update.FirstUnread = MessagePositionParser.ReadCounts(ref reader, _values, name);
        else
            ReadPayload(ref reader, ref draft, name);
    }

    private static void SetSequence(ref Draft draft, string name, long? value)
    {
        if (name == "resumeSequence")
            draft.Update.Resume.Sequence = value;
        else if (name == "resumeBase")
            draft.ResumeBase = value;
        else
            draft.Update.ProgressSequence = value;
    }

    private static void SetFlag(ref LeaseUpdate update, string name, bool value)
    {
        if (name == "dead")
            update.Dead = value;
        else if (name == "started")
            update.Started = value;
        else if (name == "progressed")
            update.Resume.Progressed = value;
        else if (name == "unlessCancelled")
            update.UnlessCancelled = value;
        else
            update.ThenOnlyIfDead = value;
    }

    /// <summary>Returns an error message if the value's type is never valid for the field, and otherwise null.</summary>
    private static string? CheckType(ValueKind kind, string name, BodyFormat format)
    {
        if (kind == ValueKind.Null)
            return null;
        return name switch
        {
            "delayMs"
            or "leaseMs"
            or "priority"
            or "resumeSequence"
            or "resumeBase"
            or "progressSequence" when kind != ValueKind.Number => "Must be an integer.",
            "runAt" or "token" or "error" or "reason" or "payloadBase64" or "contentType" when kind != ValueKind.String =>
                "Must be a string.",
            "result"
            or "progress"
            or "resumeState"
            or "resumePatch"
            or "payload" when format == BodyFormat.MessagePack && kind != ValueKind.String =>
                "Must be a str that contains JSON text.",
            _ => null,
        };
    }

    private ReadOnlySpan<byte> ReadJson(scoped ref ValueReader reader, scoped ref Problem? rejection, string name, int maxBytes)
    {
        if (reader.Format == BodyFormat.MessagePack && reader.TryTakeNull())
            return default;
        if (!reader.TryTakeJsonText(out ReadOnlySpan<byte> text, out string? reason))
            FieldReading.Reject(ref reader, _errors, name, $"It {reason}.");
        else if (text.Length > maxBytes)
            rejection = Problem.At(
                ProblemCode.PayloadTooLarge,
                $"/{name}",
                $"Must be at most {maxBytes} bytes, but is {text.Length}."
            );
        else
            return text;
        return default;
    }

    private void ReadPayload(scoped ref ValueReader reader, ref Draft draft, string name)
    {
        int before = _errors.Count;
        if (draft.Update.HasPayload && name != "contentType")
        {
            FieldReading.Reject(ref reader, _errors, name, "A job's payload is either JSON or bytes, not both.");
            return;
        }

        draft.Update.HasPayload |= name != "contentType";
        _jobs.ReadField(ref reader, ref draft.Update.Job, name);
        if (_errors.Count == before + 1 && _errors.Code == ProblemCode.PayloadTooLarge)
        {
            // An oversized payload invalidates only this token. The request itself is well formed.
            draft.Rejection = Problem.At(ProblemCode.PayloadTooLarge, $"/{name}", _errors.Items[^1].Detail);
            _errors.RemoveLast();
        }
    }

    /// <summary>Moves the fields that a patch shares with a whole state into the patch.</summary>
    private void CompletePatch(ref Draft draft)
    {
        ResumeWrite shared = draft.Update.Resume;
        draft.Update.Resume = default;
        ref ResumePatch patch = ref draft.Update.Patch;
        if (!shared.IsEmpty)
            _values.Add("resumePatch", "resumePatch and resumeState are mutually exclusive.");
        else if (!JsonPatch.IsValid(patch.Operations))
            _values.Add(
                "resumePatch",
                $"Must be a JSON Patch of add and remove, whose paths have 1 to {JsonPatch.MaxPathSegments} segments."
            );
        else if (shared.Sequence is not { } sequence || sequence <= (draft.ResumeBase ?? 0))
            _values.Add("resumeSequence", "Is required with resumePatch, and must be greater than 0 and resumeBase.");
        else
            (patch.BaseSequence, patch.Sequence, patch.Progressed) = (draft.ResumeBase, sequence, shared.Progressed);
    }

    private void ValidateItem(ref Draft draft)
    {
        if (draft.Update is { ProgressSequence: not null, Json.IsEmpty: true })
            _values.Add("progressSequence", "Is only allowed with progress.");
        if (!draft.Update.Patch.IsEmpty)
            CompletePatch(ref draft);
        else if (draft.ResumeBase is not null)
            _values.Add("resumeBase", "Is only allowed with resumePatch.");
        if (draft.Update.Resume is { Sequence: not null, IsEmpty: true })
            _values.Add("resumeSequence", "Is only allowed with resumeState.");
        if (draft.Update.Resume is { Progressed: true, IsEmpty: true })
            _values.Add("progressed", "Is only allowed with resumeState.");
        if (draft.Update is { AwaitMessage: not null, Job.DelayMs: null })
            _values.Add("delayMs", "Is required with awaitMessage, as the timeout of the wait.");
        if (draft.Update is { AwaitMessage: not null, DependsOn.IsEmpty: false })
            _values.Add("awaitMessage", "awaitMessage and dependsOn are mutually exclusive.");
        switch (verb)
        {
            case LeaseVerb.Extend when draft.Update.LeaseMs is null && !_values.Any:
                _errors.Add("leaseMs", "This field is required.");
                break;
            case LeaseVerb.Reschedule when !_values.Any:
                if (draft.Update.Job.DelayMs is null && draft.Update.Job.RunAtMs is null)
                    _errors.Add("delayMs", "Either delayMs or runAt is required.");
                if (draft.Update.Job.DelayMs is not null && draft.Update.Job.RunAtMs is not null)
                    _errors.Add("runAt", "delayMs and runAt are mutually exclusive.");
                if (!draft.Update.Job.ContentType.IsEmpty && draft.Update.Job.PayloadKind != PayloadKind.Bytes)
                    _errors.Add("contentType", "Is only allowed with payloadBase64; payload is always JSON.");
                break;
        }
    }
}
