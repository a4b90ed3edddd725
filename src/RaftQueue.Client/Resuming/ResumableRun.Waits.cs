using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Client;

internal sealed partial class ResumableRun
{
    private const int MaxKeyBytes = 256;

    /// <summary>How long a completed external job is kept, so that an event that precedes the wait is not forgotten.</summary>
    private static readonly TimeSpan DefaultExternalKeep = TimeSpan.FromDays(14);

    public async Task<IReadOnlyList<JobDependency>> WaitForJobsAsync(
        string name,
        IEnumerable<NewJob> jobs,
        DependencyFailureBehavior onFailure
    )
    {
        if (await FindResultsAsync(name).ConfigureAwait(false) is { } results)
            return results;
        var children = new List<NewJob>();
        foreach (NewJob job in jobs)
        {
            NewJob child = await _job.Client.PrepareAsync(job with { Queue = QueueOf(job) }).ConfigureAwait(false);
            children.Add(child with { Ref = child.Ref ?? $"wait-{children.Count}" });
        }

        if (children.Count > 0)
            BeginWait(new JobWait(name, [.. children.Select(child => "#" + child.Ref)], onFailure), children);
        return [];
    }

    public async Task<JobDependency> WaitForEventAsync(string name, string id)
    {
        IReadOnlyList<JobDependency>? results = await FindResultsAsync(name).ConfigureAwait(false);
        if (results is null)
            BeginWait(new JobWait(name, [id], DependencyFailureBehavior.Run), children: null);
        return results is [var only]
            ? only
            : throw Fail($"The wait \"{name}\" was a wait for jobs in an earlier run. Rename it.");
    }

    public Task<string> CreateExternalAsync(string name, TimeSpan? timeout, NewJob options)
    {
        NewJob job = options with
        {
            Queue = null,
            External = true,
            Parent = _run.Job.Id,
            ParentRevision = _run.Job.Revision,
            ExpireAfter = timeout ?? options.ExpireAfter,
            Keep = options.Keep ?? DefaultExternalKeep,
            Unique = options.Unique ?? new UniqueOptions(DefaultKey(name)),
        };
        return StepAsync(name, EnqueueAsync, ClientJson.Default.String);

        async Task<string> EnqueueAsync()
        {
            // An idempotency key prevents batching, whose response does not say whether a job is external.
            EnqueuedJob enqueued = await _job
                .Client.EnqueueAsync(QueueOf(options), job, Guid.NewGuid().ToString("N"), wait: null, _handlerToken)
                .ConfigureAwait(false);
            return enqueued is { Duplicate: true, External: false }
                ? throw Fail(
                    $"Job {enqueued.Id} holds the external job's unique key, but is not external. Use another key or queue."
                )
                : enqueued.Id;
        }
    }

    /// <summary>
    /// Returns the state for the release that begins a wait. No other request may carry it, because the next run would take the
    /// wait for finished.
    /// </summary>
    public JsonText StateWith(JobWait wait) => DocumentWith(wait).ToJson();

    private ResumeDocument DocumentWith(JobWait wait)
    {
        ResumeDocument document = Document;
        return document with { Waits = document.Waits.Add(new(wait.Name, _run.Job.Dependencies.Count, wait.DependsOn.Count)) };
    }

    /// <summary>Without a key, the external jobs of different jobs would share the one that a queue's UniqueBy derives.</summary>
    private string DefaultKey(string name)
    {
        string prefix = $"{_run.Job.Id}:{_run.Job.Runs}:";
        return Encoding.UTF8.GetByteCount(prefix + name) <= MaxKeyBytes
            ? prefix + name
            : prefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
    }

    private string QueueOf(NewJob job) => job.Queue ?? job.DeclaredQueue ?? _run.Job.Queue;

    /// <summary>Returns the jobs of a wait that an earlier run began, or null if there is no such wait.</summary>
    private async Task<IReadOnlyList<JobDependency>?> FindResultsAsync(string name)
    {
        Claim("wait", name);
        if (Document.Waits.Find(each => each.Name == name) is not { } wait)
            return null;
        JobDependency[] results = [.. _run.Job.Dependencies.Skip(wait.First).Take(wait.Count)];
        if (!results.Any(result => result.ResultOmitted))
            return WithRecordedFailures(wait, results);
        results = await _job
            .Client.ListDependenciesAsync(_run.Job.Id, _handlerToken)
            .Skip(wait.First)
            .Take(wait.Count)
            .ToArrayAsync(_handlerToken)
            .ConfigureAwait(false);
        return WithRecordedFailures(wait, results);
    }

    /// <summary>Keeps a failure that the handler acts on, because an operator may retry that job before the next run.</summary>
    private JobDependency[] WithRecordedFailures(StoredWait wait, JobDependency[] results)
    {
        var failed = wait.Failed.ToBuilder();
        for (int i = 0; i < results.Length; i++)
        {
            if (results[i].State != JobState.Succeeded)
                failed.TryAdd(i, results[i].State == JobState.Cancelled ? JobState.Cancelled : JobState.Dead);
            if (failed.TryGetValue(i, out JobState state) && state != results[i].State)
                results[i] = new JobDependency(results[i].Id) { State = state };
        }

        if (failed.Count == wait.Failed.Count)
            return results;
        StoredWait recorded = wait with { Failed = failed.ToImmutable() };
        lock (_lock)
        {
            ResumeDocument changed = Document with
            {
                Waits = Document.Waits.ConvertAll(each => each.Name == wait.Name ? recorded : each),
            };
            Change(WithinLimit(changed, $"The failed jobs of wait \"{wait.Name}\""));
        }

        return results;
    }

    /// <summary>Unwinds the handler. Of concurrent waits, only the first begins, and the others follow in later runs.</summary>
    private void BeginWait(JobWait wait, IReadOnlyList<NewJob>? children)
    {
        ThrowIfDecided();
        WithinLimit(DocumentWith(wait), $"The wait \"{wait.Name}\"");
        string reason = $"The job waits for \"{wait.Name}\".";
        Decide(new JobOutcome.Return(Delay: null, reason, Started: true) { Wait = wait, FollowUps = children });
        ThrowIfDecided();
    }
}

/// <summary>What a released job waits for.</summary>
/// <param name="DependsOn">References to the follow-up jobs of the release, or the id of an external job.</param>
internal sealed record JobWait(string Name, IReadOnlyList<string> DependsOn, DependencyFailureBehavior OnFailure);
