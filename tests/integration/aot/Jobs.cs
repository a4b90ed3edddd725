using System.Text.Json;
using System.Text.Json.Serialization;
using RaftQueue.Client;

namespace AotWorker;

[JobOptions(Queue = "images", MaxAttempts = 3, Backoff = Backoff.Fixed, Limits = ["gpu"])]
[JsonDerivedType(typeof(Crop), "crop")]
internal record Resize(string File);

internal sealed record Crop(string File, int Width) : Resize(File);

[JobType("notify")]
[JobOptions(Queue = "mail")]
internal sealed record Notify(string Text);

internal sealed record Thumbnail(string File);

internal sealed class Receipt
{
    public int Total { get; private set; }

    public static Receipt Of(int total) => new() { Total = total };
}

internal sealed class Folder
{
    public required string Name { get; init; }

    public List<KeyValuePair<string, int>> Sizes { get; init; } = [];

    public int Count => Sizes.Count;
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Resize))]
[JsonSerializable(typeof(Notify))]
[JsonSerializable(typeof(Thumbnail))]
[JsonSerializable(typeof(int))]
[JsonSerializable(typeof(Receipt))]
[JsonSerializable(typeof((Folder, decimal)))]
internal sealed partial class AppJson : JsonSerializerContext;

internal sealed class ResizeHandler : IJobHandler<Resize, Thumbnail>
{
    public async Task<Thumbnail> HandleAsync(Resize job, JobContext context, CancellationToken cancellationToken)
    {
        context.Progress = JsonText.From(50, AppJson.Default.Int32);
        while ((await context.Client.GetJobAsync(context.Job.Id, cancellationToken))?.Progress?.Text != "50")
            await Task.Delay(50, cancellationToken);
        context.Cursor("percent", 0).Advance(50);
        Thumbnail thumbnail = await context.StepAsync("resize", () =>
            Task.FromResult(new Thumbnail($"{(job as Crop)?.Width}-{job.File}"))
        );
        try
        {
            var full = new PermanentFailureException("full") { Details = JsonText.From(507, AppJson.Default.Int32) };
            await context.StepAsync("upload", _ => throw full, new StepOptions { FinalErrors = [typeof(IOException)] });
        }
        catch (StepException error)
        {
            await context.SleepAsync("pause", TimeSpan.FromMilliseconds(100));
            Console.WriteLine($"replayed: {error.StepName} {error.ErrorType} {error.Message} {error.Details?.Text}");
        }

        (Folder folder, decimal price) = await context.StepAsync("quote", () =>
            Task.FromResult((new Folder { Name = "out", Sizes = [new("a", 7)] }, 99m))
        );
        Console.WriteLine($"tuple: {folder.Name} {folder.Sizes[0].Value} {price}");
        context.Then(new Notify("follow-up"));
        return thumbnail;
    }
}

internal sealed class NotifyHandler : IJobHandler<Notify>
{
    public Task HandleAsync(Notify job, JobContext context, CancellationToken cancellationToken)
    {
        Console.WriteLine($"notified: {job.Text} [{string.Join(',', context.GetDependencyResults<Thumbnail>())}]");
        return Task.CompletedTask;
    }
}
