using Microsoft.Extensions.DependencyInjection;
using static RaftQueue.Extensions.Hosting.OptionsReader<RaftQueue.Client.Workers.WorkerOptions>;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Combines the options of a queue's handlers with the queue's configuration section.</summary>
internal static class WorkerOptionsFactory
{
    private static readonly OptionsReader<WorkerOptions> Reader = new(
        "RaftQueue:Workers",
        new(StringComparer.Ordinal)
        {
            ["Concurrency"] = Integer((options, value) => options.Concurrency = value, min: 1),
            ["MaxPrefetch"] = Integer((options, value) => options.MaxPrefetch = value, min: 0),
            ["LeaseDuration"] = Duration((options, value) => options.LeaseDuration = value),
            ["PullAhead"] = Duration((options, value) => options.PullAhead = value),
            ["WorkerName"] = Text((options, value) => options.Name = value ?? ""),
        }
    );

    /// <exception cref="Microsoft.Extensions.Options.OptionsValidationException">An option is invalid.</exception>
    public static WorkerOptions Create(JobHandlers handlers, IServiceProvider services, string? defaultName = null)
    {
        List<string> errors = [];
        var options = new WorkerOptions
        {
            Queues = [handlers.Queue],
            OrderedBatchTypes = handlers.OrderedBatchTypes,
            OrderedBatchSize = handlers.OrderedBatchSize,
            Concurrency = Agreed("Concurrency", each => each.Concurrency)
                ?? Math.Max(WorkerOptions.DefaultConcurrency, handlers.TotalBatchSize),
            LeaseDuration = Agreed("LeaseDuration", each => each.LeaseDuration),
            PullAhead = Agreed("PullAhead", each => each.PullAhead),
        };
        options.MaxPrefetch = Agreed("MaxPrefetch", each => each.MaxPrefetch) ?? options.MaxPrefetch;
        options.Name = Agreed("WorkerName", each => each.WorkerName) ?? defaultName ?? options.Name;
        foreach (HostedWorkerOptions each in handlers.Registrations.Select(handler => handler.Options))
        {
            // A callback that several handlers share is called once.
            options.OnError = options.OnError - each.OnError + each.OnError;
            options.OnFinished = options.OnFinished - each.OnFinished + each.OnFinished;
            each.Customize?.Invoke(options);
        }

        Reader.Read(
            services,
            options,
            handlers.Queue,
            services.GetServices<JobHandlers.Registration>().Select(each => each.Queue)
        );
        errors.AddRange(options.FindErrors());
        if (options.OrderedBatchTypes is not ["*"] && handlers.Find(type: null) is { IsOrdered: true })
            errors.Add("An ordered batch handler needs a job type if the queue also has other handlers");
        if (handlers.MaxBatchSize > Math.Max(1, options.Concurrency))
            errors.Add($"Concurrency counts jobs, so it must be at least Batch.MaxSize ({handlers.MaxBatchSize})");
        ThrowIfAny(handlers.Queue, errors.Select(error => $"The worker of queue \"{handlers.Queue}\": {error}"));
        return options;

        // The options of an assembly are defaults for those of individually registered handlers.
        T? Agreed<T>(string name, Func<HostedWorkerOptions, T> read)
        {
            ILookup<bool, T> byScanned = handlers
                .Registrations.Where(handler => read(handler.Options) is not null)
                .ToLookup(handler => handler.IsScanned, handler => read(handler.Options));
            T[] values = [.. (byScanned.Contains(false) ? byScanned[false] : byScanned[true]).Distinct()];
            if (values.Length > 1)
                errors.Add($"{name} applies to all its handlers, but they set it to {string.Join(" and ", values)}");
            return values.FirstOrDefault();
        }
    }
}
