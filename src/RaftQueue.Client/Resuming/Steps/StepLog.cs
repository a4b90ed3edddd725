namespace RaftQueue.Client;

/// <summary>Writes the lines from which the dashboard builds a job's timeline. All clients share their format.</summary>
internal sealed class StepLog(RunningJob running)
{
    private const int MaxStackLength = 2000;

    public void Succeeded(string name, long durationMs) => Write("Step", name, $"succeeded after {durationMs} ms");

    public void Failed(string name, long durationMs, Exception exception, bool isFinal)
    {
        var failure = StoredFailure.Of(exception);
        string text = $"after {durationMs} ms: {failure.Type}: {failure.Message}";
        string stack = ResumeDocument.Truncate(exception.ToString(), MaxStackLength);
        Write("Step", name, isFinal ? $"failed permanently {text}\n{stack}" : $"failed {text}");
    }

    /// <summary>Reports a final error to the worker, because the handler may never await the step.</summary>
    public void ReportFinal(RunScope step, StoredFailure failure) =>
        running.Owner!.Report("step_failed", $"has a final error: {step} failed permanently: {failure.Type}: {failure.Message}");

    public void NotReplayed(string[] names)
    {
        string text =
            $"succeeded without replaying these stored steps: {string.Join(", ", names.Select(ChildDigest.Quote))}. Unless its "
            + "code has changed, it took another branch than an earlier run. Decide branches and races inside a step.";
        Warn("step_not_replayed", text);
    }

    /// <summary>Writes to both the job's and the worker's log. The text continues a sentence about the handler.</summary>
    public void Warn(string code, string text)
    {
        running.Log($"The handler {text}", "warning");
        running.Owner!.Report(code, text);
    }

    public Task WatchAsync(RunScope step, TimeSpan? timeout, Task ended) =>
        timeout is null ? Task.CompletedTask : running.Owner!.WatchAsync(ended, step.ToString(), "its timeout", timeout);

    public void SleepStarted(string name, long durationMs) => Write("Sleep", name, $"started for {durationMs} ms");

    public void WaitStarted(string name) => Write("Wait", name, "started");

    public void ReceiveEnded(string name, bool hasArrived) => Write("Wait", name, hasArrived ? "ended" : "ended: timed out");

    public void WaitEnded(string name, StoredWait wait, bool isEvent)
    {
        if (wait.Failed is not { Count: > 0 } failed)
            Write("Wait", name, "ended");
        else if (isEvent)
            Write("Wait", name, $"ended: {wait.Error ?? wait.Reason ?? failed.Values.First()}");
        else
            Write("Wait", name, $"ended: {failed.Count} of {wait.Count} jobs failed");
    }

    private void Write(string kind, string name, string text) => running.Log($"{kind} {ChildDigest.Quote(name)} {text}", "step");
}
