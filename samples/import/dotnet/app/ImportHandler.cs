using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace Imports;

[JobType("import")]
public sealed record ImportFile(string File);

public sealed record Approval(string? By = null);

public sealed record ImportResult(bool Approved, int Lines, long? Total = null, string? By = null);

/// <summary>The handler runs from its start after every wait and every crash, and skips the work that it has finished.</summary>
public sealed class ImportHandler : IJobHandler<ImportFile, ImportResult>
{
    public async Task<ImportResult> HandleAsync(ImportFile job, JobContext context, CancellationToken cancellationToken)
    {
        int lines = await context.StepAsync("count", async () =>
        {
            Console.WriteLine("step count");
            return await File.ReadLinesAsync(job.File, cancellationToken).CountAsync(cancellationToken);
        });

        await context.StepAsync("validate", async () =>
        {
            Console.WriteLine("step validate");
            JobCursor<int> line = context.Cursor("line", 0);
            await foreach (string[] chunk in File.ReadLinesAsync(job.File, cancellationToken).Skip(line.Value).Chunk(Chunk.Size))
            {
                if (!chunk.All(text => long.TryParse(text, CultureInfo.InvariantCulture, out _)))
                    throw new FormatException($"The chunk that starts at line {line.Value + 1} has an invalid number.");
                Console.WriteLine($"validated {line.Value}");
                line.Advance(line.Value + chunk.Length);
            }
        });

        IReadOnlyList<JobDependency> sums = await context.WaitForJobsAsync(
            "chunks",
            Enumerable.Range(0, (lines + Chunk.Size - 1) / Chunk.Size).Select(i => new Chunk(job.File, i * Chunk.Size))
        );

        // The external job is created before the email is sent, so that even an immediate answer finds it.
        var options = new EnqueueOptions { Queue = $"{context.Job.Queue}-approvals", Unique = new UniqueOptions(context.Job.Id) };
        string approvalId = await context.CreateExternalAsync("approval", TimeSpan.FromDays(7), options);
        await context.StepAsync("notify", () => Console.Out.WriteLineAsync($"step notify\nPlease approve {approvalId}"));

        JobDependency approval = await context.WaitForEventAsync("approval", approvalId);
        if (approval.State != JobState.Succeeded)
            return new ImportResult(Approved: false, lines);

        await context.StepAsync("publish", () => Console.Out.WriteLineAsync("step publish"));
        long total = sums.Sum(context.GetDependencyResult<long>);
        return new ImportResult(Approved: true, lines, total, context.GetDependencyResult<Approval>(approval)?.By);
    }
}
