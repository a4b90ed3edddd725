namespace RaftQueue.Hangfire;

/// <summary>Calls the asynchronous client from Hangfire's synchronous storage interface.</summary>
internal static class Blocking
{
    /// <summary>Avoids the caller's synchronization context, which cannot run continuations while it is blocked.</summary>
    public static T Wait<T>(Func<Task<T>> call) =>
        (SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default ? call() : Task.Run(call))
            .GetAwaiter()
            .GetResult();
}
