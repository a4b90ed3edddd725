using System.CommandLine;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Changes a job. A new payload clears a resume state only with the user's consent.</summary>
internal static class JobChangeCommand
{
    private static readonly Argument<string> Id = new("ID") { Description = "The job's id." };

    private static readonly Argument<string?> Payload = new("PAYLOAD")
    {
        Description = "The new payload as JSON, if any. A different one makes the job start over; see --messages.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<bool> ClearResumeState = new("--clear-resume-state")
    {
        Description = "Forget the job's finished steps, so that it starts over. A new payload needs this, or a confirmation.",
    };

    public static Command Build() =>
        ClientCommand.Build(
            "change",
            "Change the payload, priority or due time of a job that is not running, or clear its resume state.",
            [
                Id,
                Payload,
                EnqueueCommand.Text,
                EnqueueCommand.Priority,
                EnqueueCommand.Delay,
                ClearResumeState,
                JobRetryCommand.Messages,
            ],
            RunAsync
        );

    /// <summary>Ignores whitespace and string escapes. Numbers are compared as written.</summary>
    internal static bool IsSame(JsonText one, JsonText other)
    {
        var options = new JsonReaderOptions { MaxDepth = ClientJson.MaxDepth };
        var left = new Utf8JsonReader(Encoding.UTF8.GetBytes(one.Text), options);
        var right = new Utf8JsonReader(Encoding.UTF8.GetBytes(other.Text), options);
        while (left.Read() && right.Read())
        {
            if (left.TokenType != right.TokenType || !HaveSameValue(ref left, ref right))
                return false;
        }

        return true;
    }

    private static bool HaveSameValue(ref Utf8JsonReader left, ref Utf8JsonReader right)
    {
        try
        {
            return left.ValueSpan.SequenceEqual(right.ValueSpan)
                || ((left.ValueIsEscaped || right.ValueIsEscaped) && left.GetString() == right.GetString());
        }
        catch (InvalidOperationException)
        {
            // A string with an unpaired surrogate cannot be decoded, so it equals only its own spelling.
            return false;
        }
    }

    private static async Task<int> RunAsync(ClientCommand run)
    {
        string id = run.Parsed.GetValue(Id)!;
        JobChange change = Read(run.Parsed);
        if (change.Payload is not { } payload || await FindReadableAsync(run.Client, id) is not { } job)
            return await JobCommand.ConfirmAsync(run, id, await run.Client.ChangeAsync(id, change));

        bool startsOver = change.ClearResumeState || change.Messages == MessageHandling.Delete;
        if (!startsOver && job.PayloadBytes is null && IsSame(payload, job.Payload ?? default))
        {
            // The payload is not sent, because cluster version 4 starts the job over even if only whitespace differs.
            Console.Error.WriteLine("raftqueue: the payload is unchanged.");
            change = change with { Payload = null, Messages = null };
            if (change == new JobChange())
                return await JobCommand.ConfirmAsync(run, id, job);
        }
        else if (job.ResumeState is not null)
        {
            WriteFinishedSteps(job);
            if (!change.ClearResumeState)
            {
                if (!Question.IsConfirmed("Start the job over?"))
                    return ExitCode.Fail($"job {id} was not changed. To start it over, add --clear-resume-state.");
                // The confirmation does not cover steps that finish later.
                change = change with { ClearResumeState = true, IfVersion = job.Version };
            }
        }

        return await JobCommand.ConfirmAsync(run, id, await run.Client.ChangeAsync(id, change));
    }

    private static JobChange Read(ParseResult parsed) =>
        new()
        {
            Payload = parsed.GetValue(Payload) is { } payload
                ? EnqueueCommand.Parse(payload, parsed.GetValue(EnqueueCommand.Text))
                : null,
            Priority = parsed.GetValue(EnqueueCommand.Priority),
            Delay = parsed.GetValue(EnqueueCommand.Delay),
            ClearResumeState = parsed.GetValue(ClearResumeState),
            Messages = JobRetryCommand.MessagesOf(parsed),
        };

    /// <summary>A token may change a job that it may not read. The cluster then protects the resume state.</summary>
    private static async Task<JobInfo?> FindReadableAsync(RaftQueueClient client, string id)
    {
        try
        {
            return await client.GetJobAsync(id) is { PayloadHidden: false } job ? job : null;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            return null;
        }
    }

    private static void WriteFinishedSteps(JobInfo job)
    {
        string[] steps = [.. ResumeDocument.Parse(job)?.Steps.Entries.Select(step => step.Name) ?? []];
        Console.Error.WriteLine(
            "raftqueue: a new payload clears the resume state. "
                + (
                    steps.Length > 0
                        ? "The job will forget these finished steps:"
                        : "The job will repeat the work that it has done."
                )
        );
        foreach (string step in steps)
            Console.Error.WriteLine($"  {Colored.OneLine(step)}");
        Console.Error.WriteLine(
            "Nothing is undone. If the job has reversed earlier work, such as a payment, enqueue a new job instead."
        );
    }
}
