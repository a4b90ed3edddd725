using System.Text;
using RaftQueue.Client;
using RaftQueue.Commands;
using RaftQueue.Output;

namespace RaftQueue.Lines;

/// <summary>
/// Enqueues one job per input line, in batches. Batches are sent one at a time and in order, so that after a failure the user can
/// be shown the line from which to resume.
/// </summary>
internal sealed class LineEnqueue(
    RaftQueueClient client,
    string queue,
    NewJob template,
    bool text,
    bool json,
    string? key,
    TimeSpan? wait
)
{
    private const int MaxJobs = 1000;
    private const int KeyedBatchSize = 100;
    private const int MaxBytes = 4 << 20;
    private static readonly Encoding StrictUtf8 = new UTF8Encoding(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    private long _confirmedLines;
    private long _confirmedJobs;
    private long _duplicates;
    private readonly ProgressLine _progress = new(TimeSpan.FromSeconds(1));

    /// <summary>Enqueues the lines of the input and returns the exit code.</summary>
    /// <param name="skip">The number of lines that an earlier run has already enqueued.</param>
    public async Task<int> RunAsync(Stream input, long skip)
    {
        // A batch's idempotency key includes its first line number, so a repeated run must split the batches at the same lines.
        bool isKeyed = key is not null;
        var reader = new LineReader(
            input,
            isKeyed ? KeyedBatchSize : MaxJobs,
            isKeyed ? int.MaxValue : MaxBytes,
            fullBatches: isKeyed
        );
        long read = 0;
        while (await reader.ReadAsync() is { Count: > 0 } lines)
        {
            var jobs = new List<NewJob>();
            string? error = null;
            for (int i = 0; i < lines.Count && error is null; i++)
            {
                long line = read + i + 1;
                if (line > skip)
                    error = Add(lines[i], line, jobs);
            }

            int failure = await SendAsync(jobs, read);
            if (failure != ExitCode.Success)
                return failure;
            if (error is not null)
                return Fail(error);
            read += lines.Count;
            _confirmedLines = Math.Max(skip, read);
            if (_progress.IsDue)
                _progress.Show($"{Words.Count(_confirmedJobs, "job")} …");
        }

        _progress.End();
        Console.Error.WriteLine(
            $"{Words.Count(_confirmedJobs, "job")} enqueued{(_duplicates > 0 ? $", {_duplicates} of them duplicates" : "")}"
        );
        return ExitCode.Success;
    }

    private async Task<int> SendAsync(List<NewJob> jobs, long firstLine)
    {
        if (jobs.Count == 0)
            return ExitCode.Success;
        try
        {
            string? batchKey = key is null ? null : $"{key}:{firstLine}";
            foreach (EnqueuedJob job in await client.EnqueueBatchAsync(queue, jobs, batchKey, wait))
            {
                if (job.Duplicate)
                    _duplicates++;
                if (json)
                    EnqueueCommand.Write(job, json: true);
            }

            _confirmedJobs += jobs.Count;
            return ExitCode.Success;
        }
        catch (RaftQueueException exception)
        {
            _progress.End();
            int code = RaftQueueCommand.Report(exception);
            string uncertain =
                code == ExitCode.OutcomeUnknown ? $"; the next {jobs.Count} may or may not have been enqueued" : "";
            Colored.WriteError($"{Confirmed()}{uncertain}. Resume with --skip {_confirmedLines}.");
            return code;
        }
    }

    /// <summary>
    /// Adds the job for a line, or returns an error message. Blank lines are skipped unless the lines are plain text.
    /// </summary>
    private string? Add(byte[] line, long number, List<NewJob> jobs)
    {
        try
        {
            string payload = StrictUtf8.GetString(line);
            if (!text && string.IsNullOrWhiteSpace(payload))
                return null;
            jobs.Add(template with { Payload = text ? JsonText.FromString(payload) : JsonText.Parse(payload) });
            return null;
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException)
        {
            return $"line {number} is {(text ? "not UTF-8" : "not JSON")}: {exception.Message}";
        }
    }

    private int Fail(string message)
    {
        _progress.End();
        Colored.WriteError(message);
        Colored.WriteError($"{Confirmed()}; that line and the following ones were not enqueued.");
        return ExitCode.Failed;
    }

    private string Confirmed() => $"{Words.Count(_confirmedJobs, "job")} confirmed";
}
