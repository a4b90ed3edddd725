using System.Globalization;
using System.Text;
using System.Text.Json;
using Hangfire;
using Hangfire.Common;
using RaftQueue.Client;
using RaftQueue.Client.Models;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>
/// A job's parameters, including Hangfire's retry count. A worker cannot change the payload of a job that it fails or releases,
/// so the parameters that were set after creation are saved with the outcome, and arrive with the next lease. Hangfire's own are
/// in the last line of the attempt's error or reason, where releases up to 1.2 put all of them. The application's are only in a
/// <see cref="ParameterSnapshot"/>, because a token needs no permission for payloads to read an error.
/// </summary>
/// <remarks>
/// The attempt number cannot serve as the retry count, because it also counts expired leases. A reschedule could replace the
/// payload, but would show a failure as a success.
/// </remarks>
internal sealed class JobParameters
{
    public const string RecurringJobId = "RecurringJobId";

    /// <summary>The time of a recurring job's occurrence.</summary>
    public const string Time = "Time";

    /// <summary>
    /// The parameter in which the widespread PreserveOriginalQueue filter records a job's queue, unless it is already set. A job
    /// never changes its queue here, so the parameter is always set, and the filter need not save it with an attempt.
    /// </summary>
    public const string OriginalQueue = "OriginalQueue";

    /// <summary>
    /// The state in which the job's filters last saw it, if that was not Enqueued and the cluster will make the job ready without
    /// them. The worker that leases the job runs the filters for that transition.
    /// </summary>
    public const string WaitingState = "RaftQueue.State";

    /// <summary>The result that a job has if the cluster rejected its own.</summary>
    public static readonly JsonText DiscardedResult = JsonText.Parse(
        """{"discarded":"The cluster rejected this job's result, which may exceed Limits:ResultBytes."}"""
    );

    /// <summary>The number of the last of the <see cref="JobPayload.Edits"/> that a run has seen.</summary>
    private const string SeenEdit = "RaftQueue.Edit";

    /// <summary>In the line of an attempt that deleted its job, the exception for its continuations' [FromException].</summary>
    private const string DeletionCause = "RaftQueue.Exception";

    private const int MaxCauseBytes = 1536;

    private const string Marker = "\nJob parameters: ";

    /// <summary>The server truncates an error or a reason to this size.</summary>
    private const int MaxErrorBytes = 4096;

    private const int MaxSavedBytes = 2048;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, string?> _initial;
    private Dictionary<string, string?> _saved;

    public JobParameters(JobInfo job, JobPayload? payload)
    {
        _initial = new(payload?.Parameters ?? [], StringComparer.Ordinal);
        _initial.TryAdd(OriginalQueue, Serialize(job.Queue));
        Dictionary<string, int> edits = payload?.Edits ?? [];
        _saved = new(StringComparer.Ordinal);
        Attempt? ended = job.Attempts.LastOrDefault(each => Parse(each.Error ?? each.Reason) is not null);
        // A cursor that precedes the line still has the private parameters.
        Restore(ParameterSnapshot.CursorOf(job)?.Parameters, edits);
        Restore(Parse(ended?.Error ?? ended?.Reason), edits);
        foreach (Dictionary<string, string?> parameters in ParameterSnapshot.After(ended, job))
            Restore(parameters, edits);
        if (edits.Count > 0)
            _saved[SeenEdit] = edits.Values.Max().ToString(CultureInfo.InvariantCulture);

        // [FromResult] and [FromException] read these parameters if the application calls UseResultsInContinuations.
        if (job.Dependencies is [{ State: JobState.Succeeded, Result: { } result }] && result != DiscardedResult)
            _initial["AntecedentResult"] = result.Text;
        else if (job.Dependencies is [{ State: JobState.Dead or JobState.Cancelled } parent])
            _initial["AntecedentException"] = Parse(parent.Error)?.GetValueOrDefault(DeletionCause)
                ?? Serialize(new ExceptionInfo(new OperationCanceledException()));
    }

    /// <summary>Whether a run has set a parameter that may contain a secret.</summary>
    public bool HasPrivate
    {
        get
        {
            lock (_lock)
                return !_saved.Keys.All(IsPublic);
        }
    }

    public static string Serialize(object value) => SerializationHelper.Serialize(value, SerializationOption.User);

    /// <summary>Returns an error without the saved parameters.</summary>
    public static string RemoveFrom(string error) =>
        Parse(error) is null ? error : error[..error.LastIndexOf(Marker, StringComparison.Ordinal)];

    /// <summary>Returns the parameters whose values are only in a snapshot, which a retry or a new payload clears.</summary>
    public static Dictionary<string, string?> OnlyInSnapshots(JobInfo job, JobPayload? payload) =>
        new JobParameters(job, payload)
            .ToDictionary()
            .Except(new JobParameters(job with { Progress = null, ResumeState = null }, payload).ToDictionary())
            .Where(each => each.Key != SeenEdit)
            .ToDictionary(StringComparer.Ordinal);

    public Dictionary<string, string?> ToDictionary()
    {
        var all = new Dictionary<string, string?>(_initial, StringComparer.Ordinal);
        lock (_lock)
        {
            foreach ((string name, string? value) in _saved)
                all[name] = value;
        }

        return all;
    }

    /// <summary>Returns whether a run has set the parameter, which then overrides the value in the payload.</summary>
    public bool IsSetByRun(string name)
    {
        lock (_lock)
            return _saved.ContainsKey(name);
    }

    public void Set(string name, string? value)
    {
        value = value is null ? null : JobPayload.ToUnicode(value);
        lock (_lock)
        {
            var changed = new Dictionary<string, string?>(_saved, StringComparer.Ordinal) { [name] = value };

            // These parameters must always fit, because otherwise a failure could not be recorded.
            if (
                name is not ("RetryCount" or WaitingState)
                && JsonSerializer.SerializeToUtf8Bytes(changed, JobPayload.Json).Length > MaxSavedBytes
            )
            {
                throw Unsupported.Feature(
                    $"more than {MaxSavedBytes} bytes of parameters that are set while a job runs ({name})",
                    "Keep large values in your own database."
                );
            }

            _saved = changed;
        }
    }

    /// <summary>Returns the saved parameters of the job's current attempt.</summary>
    public ParameterSnapshot ToSnapshot(JobInfo job)
    {
        lock (_lock)
            return new(job.Attempt, _saved.Where(each => each.Key != WaitingState).ToDictionary(StringComparer.Ordinal));
    }

    /// <summary>
    /// Makes a failure or a release save the parameters. Returns its error or reason with the public ones, shortened so that they
    /// are not truncated.
    /// </summary>
    public string SaveWith(RunningJob running, string text, ExceptionInfo? deletionCause = null)
    {
        Dictionary<string, string?> saved;
        lock (_lock)
            saved = _saved.Where(each => IsPublic(each.Key)).ToDictionary(StringComparer.Ordinal);
        if (deletionCause is not null)
            saved[DeletionCause] = Abbreviate(deletionCause);
        if (HasPrivate)
            running.SetResumeState(ToSnapshot(running.Job).ToResumeState(running.Job));
        // Even an empty line shows that the attempt's progress is outdated.
        string line = saved.Count == 0 && !HasPrivate ? "" : Marker + JsonSerializer.Serialize(saved, JobPayload.Json);
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        int length = Math.Min(bytes.Length, MaxErrorBytes - Encoding.UTF8.GetByteCount(line));
        while (length < bytes.Length && (bytes[length] & 0xC0) == 0x80)
            length--; // Do not cut within a character.
        return Encoding.UTF8.GetString(bytes, 0, length) + line;
    }

    /// <summary>
    /// Returns whether Hangfire or this storage sets the parameter. These must need no resume state, which would keep every
    /// failed job out of its dead letter queue.
    /// </summary>
    private static bool IsPublic(string name) =>
        name is "RetryCount" or "CurrentCulture" or "CurrentUICulture" or Time or OriginalQueue or WaitingState or SeenEdit;

    /// <summary>Serializes an exception, or only its type and the start of its message if it does not fit.</summary>
    private static string Abbreviate(ExceptionInfo cause)
    {
        string whole = Serialize(cause);
        return JsonSerializer.SerializeToUtf8Bytes(whole, JobPayload.Json).Length <= MaxCauseBytes
            ? whole
            : Serialize(new ExceptionInfo(cause.Type, string.Concat(cause.Message.Take(150)), innerException: null));
    }

    private static Dictionary<string, string?>? Parse(string? text)
    {
        int start = text?.LastIndexOf(Marker, StringComparison.Ordinal) ?? -1;
        try
        {
            return start < 0 ? null : JsonSerializer.Deserialize<Dictionary<string, string?>>(text.AsSpan(start + Marker.Length));
        }
        catch (JsonException)
        {
            return null; // The marker is part of an exception's message.
        }
    }

    private void Restore(Dictionary<string, string?>? saved, Dictionary<string, int> edits)
    {
        int seen = int.TryParse(saved?.GetValueOrDefault(SeenEdit), CultureInfo.InvariantCulture, out int edit) ? edit : 0;
        foreach ((string name, string? value) in saved ?? [])
        {
            if (name != DeletionCause && edits.GetValueOrDefault(name) <= seen)
                _saved[name] = value;
        }
    }
}
