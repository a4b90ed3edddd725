using Hangfire.Logging;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using JobFilter = Hangfire.Common.JobFilter;

namespace RaftQueue.Hangfire.Tests;

/// <summary>A running Hangfire application. Disposal stops it and restores Hangfire's global filters and logging.</summary>
public sealed class App : IAsyncDisposable
{
    private readonly JobFilter[] _globalFilters = [.. GlobalJobFilters.Filters];
    private readonly IHost _host;

    private App(HostApplicationBuilder builder, Action<IServiceCollection> startup)
    {
        builder.Logging.AddProvider(Log);
        builder.Services.AddScoped<UnitOfWork>();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromMinutes(5));
        startup(builder.Services);
        _host = builder.Build();
    }

    public IServiceProvider Services => _host.Services;

    public IBackgroundJobClient Client => Services.GetRequiredService<IBackgroundJobClient>();

    public IRecurringJobManagerV2 Recurring => Services.GetRequiredService<IRecurringJobManagerV2>();

    public JobStorage Storage => Services.GetRequiredService<JobStorage>();

    internal LogLines Log { get; } = new();

    public static Task<App> StartAsync(Action<IServiceCollection> startup) =>
        StartAsync(Host.CreateEmptyApplicationBuilder(settings: null), startup);

    public static async Task<App> StartAsync(HostApplicationBuilder builder, Action<IServiceCollection> startup)
    {
        var app = new App(builder, startup);
        try
        {
            await app._host.StartAsync();
            _ = app.Storage;
            return app;
        }
        catch
        {
            app.Release();
            throw;
        }
    }

    /// <summary>Starts an application on RaftQueue, which has a server if queues are given.</summary>
    public static Task<App> StartAsync(RaftQueueClientOptions connection, params string[] queues) =>
        StartAsync(services =>
        {
            services.AddHangfire(config => config.UseRaftQueueStorage(connection));
            if (queues.Length > 0)
                services.AddRaftQueueHangfireServer(options => Configure(options, queues));
        });

    public static void Configure(BackgroundJobServerOptions options, params string[] queues)
    {
        options.Queues = queues;
        options.WorkerCount = 16;
        options.CancellationCheckInterval = TimeSpan.FromMilliseconds(200);
        options.StopTimeout = TimeSpan.Zero;
        options.ShutdownTimeout = TimeSpan.FromMinutes(1);
    }

    public T Read<T>(Func<IStorageConnection, T> read)
    {
        using IStorageConnection connection = Storage.GetConnection();
        return read(connection);
    }

    public string StateOf(string id) => Read(connection => connection.GetStateData(id)?.Name) ?? "absent";

    public Task WaitForAsync(string id, string state) => Eventually.TrueAsync(() => StateOf(id) == state, $"{id} is {state}");

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        Release();
    }

    private void Release()
    {
        _host.Dispose();
        LogProvider.SetCurrentLogProvider(null);
        GlobalJobFilters.Filters.Clear();
        foreach (JobFilter filter in _globalFilters)
            GlobalJobFilters.Filters.Add(filter.Instance, filter.Order);
    }
}
