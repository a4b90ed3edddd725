using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Starts applications that declare settings, against a real node whose requests a test can delay.</summary>
public abstract class DeclarationFixture : IAsyncLifetime, IDisposable
{
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    protected static readonly QueueRate OnePerHour = new(1, TimeSpan.FromHours(1)) { Burst = 1 };

    private readonly Scratch _scratch = new();
    private readonly List<IHost> _hosts = [];
    private readonly Network _network;
    private RaftQueueClient? _operator;

    protected DeclarationFixture() => _network = new Network(this);

    /// <summary>The client of the host that embeds the node. It may do everything.</summary>
    protected RaftQueueClient Operator => _operator!;

    protected RaftQueueAdministrationClient Cluster => Operator.Administration;

    protected LogLines Log { get; } = new();

    /// <summary>The jobs that have reached a <see cref="Recorder{T}"/>.</summary>
    protected ConcurrentQueue<JobInfo> Handled { get; } = new();

    /// <summary>The method and path of each request of the applications.</summary>
    protected ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>Awaited before an application's request is sent, with its method and path.</summary>
    protected Func<string, Task> BeforeRequest { get; set; } = _ => Task.CompletedTask;

    /// <summary>Awaited before the application receives a response.</summary>
    protected Func<string, Task> BeforeResponse { get; set; } = _ => Task.CompletedTask;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (IHost host in Enumerable.Reverse(_hosts))
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    public void Dispose()
    {
        _network.Dispose();
        Log.Dispose();
        _scratch.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static Task UntilStoredAsync(IHost host) =>
        host.Services.GetServices<IHostedService>().OfType<DeclarationWriter>().Single().ExecuteTask!.WaitAsync(Patience);

    protected static async Task<string?> HealthProblemAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["raftqueue"].Description;

    protected async Task<IHost> StartNodeAsync(Action<IServiceCollection>? declare = null, byte? clusterVersion = null)
    {
        if (clusterVersion is { } version)
            await EmbeddedDirectory.CreateAsync(_scratch.Directory, version);
        IHost host = Build(builder =>
        {
            builder.AddRaftQueueNode(_scratch.Directory, node => node.AcceptDataLoss = true);
            declare?.Invoke(builder.Services);
        });
        await host.StartAsync();
        _operator = host.Services.GetRequiredService<RaftQueueClient>();
        return host;
    }

    /// <summary>Builds an application whose token has the given roles, or else all that it needs.</summary>
    protected async Task<IHost> BuildAsync(Action<IServiceCollection> declare, params TokenRole[] roles)
    {
        roles = roles is [] ? [TokenRole.Read, TokenRole.Operate, TokenRole.Work, TokenRole.Enqueue] : roles;
        CreatedToken token = await Cluster.CreateTokenAsync(new($"application-{_hosts.Count}", roles, ["*"]));
        var options = new RaftQueueClientOptions
        {
            Servers = [.. Operator.Api.Servers],
            Token = token.Secret,
            HttpMessageHandler = _network,
            RequestTimeout = Patience,
        };
        return Build(builder =>
        {
            builder.Services.AddRaftQueue(_ => options).AddHealthChecks().AddRaftQueue();
            declare(builder.Services);
        });
    }

    protected async Task<IHost> StartAsync(Action<IServiceCollection> declare, params TokenRole[] roles)
    {
        IHost host = await BuildAsync(declare, roles);
        await host.StartAsync();
        return host;
    }

    protected Task UntilLoggedAsync(string text) =>
        Eventually.TrueAsync(() => Log.Lines.Any(line => line.Text.Contains(text, StringComparison.Ordinal)), text);

    private IHost Build(Action<HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.AddProvider(Log);
        builder.Services.AddSingleton(Handled);
        configure(builder);
        _hosts.Add(builder.Build());
        ClientDeclarations.Of(_hosts[^1].Services, clientName: null).EnqueueWait = Patience;
        return _hosts[^1];
    }

    protected sealed class Recorder<T>(ConcurrentQueue<JobInfo> handled) : IJobHandler<T>
    {
        public Task HandleAsync(T job, JobContext context, CancellationToken cancellationToken)
        {
            handled.Enqueue(context.Job);
            return Task.CompletedTask;
        }
    }

    private sealed class Network(DeclarationFixture fixture) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            string line = $"{request.Method} {Uri.UnescapeDataString(request.RequestUri!.AbsolutePath)}";
            fixture.Requests.Enqueue(line);
            await fixture.BeforeRequest(line).WaitAsync(cancellationToken);
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            await fixture.BeforeResponse(line).WaitAsync(cancellationToken);
            return response;
        }
    }
}
