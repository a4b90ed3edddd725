using RaftQueue.Client;

namespace WebHost;

internal sealed record Work(bool IsLong);

internal sealed class WorkHandler(Database database, IHostApplicationLifetime application, IConfiguration configuration)
    : IJobHandler<Work>
{
    public async Task HandleAsync(Work job, JobContext context, CancellationToken cancellationToken)
    {
        if (!application.ApplicationStarted.IsCancellationRequested)
            throw new InvalidOperationException("The job ran before the application had started.");
        database.Use();
        bool outlastsShutdown = job.IsLong && !configuration.GetValue<bool>("FinishLongJobs");
        Console.WriteLine(outlastsShutdown ? "A long job has begun." : "A short job has begun.");
        await Task.Delay(outlastsShutdown ? Timeout.Infinite : 100, cancellationToken);
        database.Use();
    }
}

/// <summary>A hosted service that starts and stops slowly.</summary>
internal sealed class Database : IHostedService
{
    private volatile bool _isOpen;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        _isOpen = true;
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        _isOpen = false;
        return Task.Delay(TimeSpan.FromMilliseconds(500), CancellationToken.None);
    }

    public void Use()
    {
        if (!_isOpen)
            throw new InvalidOperationException("The database is not open.");
    }
}
