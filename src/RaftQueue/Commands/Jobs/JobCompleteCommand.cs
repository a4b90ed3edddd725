using System.CommandLine;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Completes an external job with a result or an error.</summary>
internal static class JobCompleteCommand
{
    private static readonly Argument<string?> Id = new("ID")
    {
        Description = "The job's id. Omit it to find the job with --queue and --unique-key.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> UniqueKey = new("--unique-key")
    {
        Description = "The job's unique key. Finding a job by its key needs the complete or read role.",
        HelpName = "KEY",
    };

    private static readonly Option<string?> Result = new("--result")
    {
        Description = "The job's result. Default: it succeeds without a result.",
        HelpName = "JSON",
    };

    private static readonly Option<string?> Error = new("--error")
    {
        Description = "Make the job dead with this error instead.",
        HelpName = "TEXT",
    };

    private static readonly Option<string?> Queue = new("--queue")
    {
        Description = "The queue in which to find --unique-key.",
        HelpName = "QUEUE",
    };

    public static Command Build() =>
        ClientCommand.Build(
            "complete",
            "Complete an external job, which releases the jobs that wait for it.",
            [Id, Queue, UniqueKey, Result, Error],
            RunAsync
        );

    private static async Task<int> RunAsync(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        string? error = parsed.GetValue(Error);
        JsonText? result = ToJson(parsed.GetValue(Result));
        if (result is not null && error is not null)
            throw new UsageException("--result and --error cannot be used together.");
        if (error is "")
            throw new UsageException("--error must not be empty.");
        string? id = (parsed.GetValue(Id), parsed.GetValue(Queue), parsed.GetValue(UniqueKey)) switch
        {
            ({ } given, null, null) => given,
            (null, { Length: > 0 } queue, { Length: > 0 } key) => await FindAsync(run.Client, queue, key),
            _ => throw new UsageException("specify either the job's ID, or both --queue and --unique-key."),
        };
        if (id is null)
            return ExitCode.Failed;
        JobInfo? job = error is null
            ? await run.Client.CompleteAsync(id, result)
            : await run.Client.CompleteWithErrorAsync(id, error);
        return await JobCommand.ConfirmAsync(run, id, job);
    }

    private static JsonText? ToJson(string? text)
    {
        if (text is null)
            return null;
        return JsonText.TryParse(text, out JsonText result, out string? error)
            ? result
            : throw new UsageException($"--result is not valid JSON ({error}); a string needs double quotes.");
    }

    /// <summary>
    /// Returns the id of the external job that waits with a key or, so that the command can be repeated, of the newest one that
    /// has finished. Prints an error and returns null if there is no such job, or if several jobs are waiting.
    /// </summary>
    private static async Task<string?> FindAsync(RaftQueueClient client, string queue, string key)
    {
        if (queue.Length == 0 || key.Length == 0)
            throw new UsageException("the queue and the unique key must not be empty.");
        var filter = new JobFilter { Queue = queue, UniqueKey = key };
        List<string> waiting = await client
            .Administration.ListJobsAsync(filter with { States = [JobState.Blocked] })
            .Where(job => job.External)
            .Select(job => job.Id)
            .ToListAsync();
        if (waiting is [var only])
            return only;
        if (waiting.Count > 1)
        {
            Colored.WriteError($"several external jobs have this key; specify one ID: {JobCommand.FormatIds(waiting)}");
            return null;
        }

        JobInfo? newest = await client
            .Administration.ListJobsAsync(filter, new() { NewestFirst = true })
            .FirstOrDefaultAsync(job => job.External);
        if (newest is null)
            Colored.WriteError($"queue {queue} has no external job with the unique key {key}.");
        else if (newest.IsFinished)
            Console.Error.WriteLine($"raftqueue: job {newest.Id} had already finished");
        return newest?.Id;
    }
}
