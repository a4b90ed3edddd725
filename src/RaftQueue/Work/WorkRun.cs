using System.ComponentModel;
using System.Text;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Work;

/// <summary>Turns what the command did into the job's outcome, and reports each job on a line.</summary>
internal sealed class WorkRun(ChildCommand command, FollowUpFiles followUps, string name, bool json, CancellationTokenSource abort, CancellationToken stop)
{
    private const int NotFound = 2;
    private const int NotAllowed = 13;
    private const int MostResultBytes = 1 << 20;

    // These are counted by Interlocked.
    public int Succeeded;

    /// <summary>Jobs that did not end well.</summary>
    public int Failed;

    /// <summary>Jobs that go to another worker, or to this one later, as if they had not been leased.</summary>
    public int HandedBack;

    /// <summary>Commands that run now.</summary>
    public int Running;

    /// <summary>Why the command itself cannot be run; the worker has given up then.</summary>
    public string? CannotStart { get; private set; }

    public async Task<JobOutcome> HandleAsync(JobRun run, CancellationToken cancel)
    {
        Interlocked.Increment(ref Running);
        try
        {
            JobOutcome outcome = Judge(run.Job, await command.RunAsync(run.Job, cancel));
            return await AddFollowUpsAsync(run, outcome);
        }
        catch (Win32Exception exception) when (exception.NativeErrorCode is NotFound or NotAllowed && !name.Contains("{}", StringComparison.Ordinal))
        {
            // No job will fare better: hand this one back rather than spend its attempts.
            CannotStart = exception.Message;
            await abort.CancelAsync();
            return JobOutcome.HandBack();
        }
        catch (Exception exception) when (exception is Win32Exception or ArgumentException)
        {
            return JobOutcome.Failed($"the command could not be started: {exception.Message}");
        }
        finally
        {
            followUps.Forget(run.Job);
            Interlocked.Decrement(ref Running);
        }
    }

    public void Finished(JobRun run, JobOutcome outcome, LeaseResult result)
    {
        string word = result.Status switch
        {
            LeaseStatus.Ok => outcome.IsSuccess ? "succeeded" : outcome.IsHandBack ? "handed back" : "failed",
            LeaseStatus.LeaseLost => "lease lost",
            LeaseStatus.Invalid => $"refused: {result.Detail}",
            _ => "outcome unknown",
        };
        Interlocked.Increment(ref word == "succeeded" ? ref Succeeded : ref word == "handed back" ? ref HandedBack : ref Failed);
        string? error = outcome.FailureText;
        if (json) JsonLine.Write(new { id = run.Job.Id, queue = run.Job.Queue, attempt = run.Job.Attempt, fence = run.Fence, outcome = word, error });
        else Colored.WriteLine(Console.Out, $"{run.Job.Id} ", word, word == "succeeded" ? ConsoleColor.Green : ConsoleColor.Red, error is null ? "" : ": " + Headline(error));
    }

    /// <summary>
    /// Reads both files, whatever the exit code: the worker selects the jobs that match the outcome it finally reports.
    /// </summary>
    private async Task<JobOutcome> AddFollowUpsAsync(JobRun run, JobOutcome outcome)
    {
        if (outcome.IsHandBack) return outcome;
        try
        {
            foreach (NewJob job in await followUps.ReadAsync(run.Job, FollowUpFiles.ThenIfDead)) run.ThenIfDead(job.Queue!, job);
            if (!outcome.IsSuccess) return outcome;
            foreach (NewJob job in await followUps.ReadAsync(run.Job, FollowUpFiles.Then)) run.Then(job.Queue!, job);
            return outcome;
        }
        catch (FormatException exception)
        {
            return JobOutcome.Failed(outcome.FailureText is { } error ? $"{exception.Message}\n{error}" : exception.Message);
        }
    }

    private JobOutcome Judge(Job job, ChildResult result)
    {
        // Who stops a service may signal all its processes, and so the command as well: that is no failure of the job.
        if (stop.IsCancellationRequested && result.Exit is 130 or 143) return JobOutcome.HandBack();
        string error = ByteTail.Text(result.Error);
        if (result.Exit != 0) return JobOutcome.Failed(error.Length > 0 ? error : $"exit code {result.Exit}");
        string output = Encoding.UTF8.GetString(result.Output);
        bool isJson = JsonText.TryParse(output, out JsonText value, out _) && !result.IsOutputCut;
        if (!isJson) value = JsonText.FromString(output);
        if (!result.IsOutputCut && Encoding.UTF8.GetByteCount(value.Text) <= MostResultBytes) return JobOutcome.Done(value);

        // It has succeeded all the same, and a second run would print as much.
        Console.Error.WriteLine($"raftqueue: {job.Id}: the command printed more than a result may hold (1 MiB); the rest is cut");
        return JobOutcome.Done(Cut(output));
    }

    /// <summary>As much of the beginning as a result may hold in JSON, where a line's end takes two bytes and a control character six.</summary>
    private static JsonText Cut(string text)
    {
        while (true)
        {
            JsonText value = JsonText.FromString(text);
            int bytes = Encoding.UTF8.GetByteCount(value.Text);
            if (bytes <= MostResultBytes) return value;
            int length = Math.Min(text.Length - 1, (int)((long)text.Length * MostResultBytes / bytes));
            text = text[..(char.IsHighSurrogate(text[length - 1]) ? length - 1 : length)];
        }
    }

    /// <summary>The line of an error that says most: the one above a stack of .NET, Java or JavaScript, else the last.</summary>
    internal static string Headline(string text)
    {
        string[] lines = text.Trim().Split('\n');
        int stack = Array.FindIndex(lines, line => line.StartsWith(' ') && line.TrimStart().StartsWith("at ", StringComparison.Ordinal));
        return lines[stack > 0 ? stack - 1 : lines.Length - 1].Trim();
    }
}
