using System.Text;
using System.Text.Json;
using Hangfire;
using Hangfire.Common;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>
/// A job's parameters, including Hangfire's retry count. A worker cannot change the payload of a job that it fails or releases,
/// so the parameters that were set after creation are saved in the last line of the attempt's error or reason. That line is
/// written atomically with the outcome and arrives with the next lease. An expired lease has no such line, so a crash does not
/// count as a retry.
/// </summary>
internal sealed class JobParameters
{
    public const string RecurringJobId = "RecurringJobId";

    /// <summary>The time of a recurring job's occurrence.</summary>
    public const string Time = "Time";

    private const string Marker = "\nJob parameters: ";

    /// <summary>The server truncates an error or a reason to this size.</summary>
    private const int MaxErrorBytes = 4096;

    private const int MaxSavedBytes = 2048;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, string?> _initial;
    private Dictionary<string, string?> _saved;

    public JobParameters(QueueJob job, JobPayload? payload)
    {
        _initial = new(payload?.Parameters ?? [], StringComparer.Ordinal);
        _saved = job.Attempts.Reverse().Select(each => Parse(each.Error ?? each.Reason)).FirstOrDefault(each => each is not null)
            ?? [];

        // [FromResult] and [FromException] read these parameters if the application calls UseResultsInContinuations.
        if (job.Dependencies is [{ State: JobState.Succeeded, Result: { } result }])
            _initial["AntecedentResult"] = result.Text;
        else if (job.Dependencies is [{ State: JobState.Dead or JobState.Cancelled }])
            _initial["AntecedentException"] = Serialize(new ExceptionInfo(new OperationCanceledException()));
    }

    public static string Serialize(object value) => SerializationHelper.Serialize(value, SerializationOption.User);

    /// <summary>Returns an error without the saved parameters.</summary>
    public static string RemoveFrom(string error) =>
        Parse(error) is null ? error : error[..error.LastIndexOf(Marker, StringComparison.Ordinal)];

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

    public void Set(string name, string? value)
    {
        lock (_lock)
        {
            var changed = new Dictionary<string, string?>(_saved, StringComparer.Ordinal) { [name] = value };

            // The retry count must always fit, because otherwise a failure could not be recorded.
            if (name != "RetryCount" && JsonSerializer.SerializeToUtf8Bytes(changed, JobPayload.Json).Length > MaxSavedBytes)
            {
                throw Unsupported.Feature(
                    $"more than {MaxSavedBytes} bytes of parameters that are set while a job runs ({name})",
                    "Keep large values in your own database."
                );
            }

            _saved = changed;
        }
    }

    /// <summary>
    /// Appends the saved parameters to an error or a reason, which is shortened so that they are not truncated.
    /// </summary>
    public string AppendTo(string text)
    {
        string line;
        lock (_lock)
            line = _saved.Count == 0 ? "" : Marker + JsonSerializer.Serialize(_saved, JobPayload.Json);
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        int length = Math.Min(bytes.Length, MaxErrorBytes - Encoding.UTF8.GetByteCount(line));
        while (length < bytes.Length && (bytes[length] & 0xC0) == 0x80)
            length--; // Do not cut within a character.
        return Encoding.UTF8.GetString(bytes, 0, length) + line;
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
}
