using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using RaftQueue.Client;

namespace Microsoft.Extensions.Hosting;

/// <summary>Extension methods that register a client from configuration, following Aspire's conventions.</summary>
public static class RaftQueueHostBuilderExtensions
{
    /// <summary>
    /// Registers a <see cref="RaftQueueClient"/> with a health check, and adds its spans and metrics to OpenTelemetry if the
    /// application uses it. Invalid settings make the host fail to start with an <see cref="OptionsValidationException"/>.
    /// </summary>
    /// <remarks>
    /// Later sources override earlier ones: the section <c>Aspire:RaftQueue:Client</c>, its subsection <paramref name="name"/>,
    /// the connection string, and <paramref name="configure"/>. A connection string is a list of addresses, such as
    /// <c>http://a:8001,http://b:8001</c>, or a list of settings, such as <c>Servers=http://a:8001;Token=secret</c>.
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <param name="name">The name of the connection string in the section <c>ConnectionStrings</c>.</param>
    /// <param name="configure">Changes the settings after they have been read from configuration.</param>
    /// <exception cref="InvalidOperationException">The client is already registered.</exception>
    public static IHostApplicationBuilder AddRaftQueueClient(
        this IHostApplicationBuilder builder,
        string name,
        Action<RaftQueueClientOptions>? configure = null
    ) => Add(builder, name, clientName: null, configure);

    /// <summary>
    /// Registers a <see cref="RaftQueueClient"/> as a keyed service, with <paramref name="name"/> as its key. Inject it with
    /// <c>[FromKeyedServices(name)]</c>, and set the name as <c>ClientName</c> to bind a handler or schedule to it.
    /// </summary>
    /// <inheritdoc cref="AddRaftQueueClient"/>
    public static IHostApplicationBuilder AddKeyedRaftQueueClient(
        this IHostApplicationBuilder builder,
        string name,
        Action<RaftQueueClientOptions>? configure = null
    ) => Add(builder, name, clientName: name, configure);

    private static IHostApplicationBuilder Add(
        IHostApplicationBuilder builder,
        string name,
        string? clientName,
        Action<RaftQueueClientOptions>? configure
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        AddClient(builder.Services, _ => builder.Configuration, _ => name, clientName, configure);
        return builder;
    }

    internal static void AddClient(
        IServiceCollection services,
        Func<IServiceProvider, IConfiguration> configuration,
        Func<IServiceProvider, string> connectionName,
        string? clientName,
        Action<RaftQueueClientOptions>? configure
    )
    {
        string optionsName = clientName ?? Options.Options.DefaultName;
        ClientRegistry.Add(services, clientName, Settings);

        // The settings are read when the host starts, so that they include sources that are added after this call.
        services
            .AddOptions<RaftQueueClientOptions>(optionsName)
            .Configure<IServiceProvider>(
                (settings, provider) =>
                {
                    SettingsReader.Read(configuration(provider), connectionName(provider), settings);
                    configure?.Invoke(settings);
                }
            )
            .ValidateOnStart();
        services.AddSingleton<IValidateOptions<RaftQueueClientOptions>>(provider => new SettingsValidator(
            optionsName,
            connectionName(provider),
            connects: !ClientRegistry.IsReplaced(provider) && !DesignTime.IsActive
        ));

        services.AddHealthChecks();
        services
            .AddOptions<HealthCheckServiceOptions>()
            .PostConfigure<IServiceProvider>(
                (health, provider) =>
                {
                    // The application may have added the same check itself, for example with another failure status.
                    string check = ClusterHealthCheck.DefaultName(clientName);
                    if (
                        !Settings(provider).DisableHealthChecks
                        && !health.Registrations.Any(other => check.Equals(other.Name, StringComparison.OrdinalIgnoreCase))
                    )
                        health.Registrations.Add(ClusterHealthCheck.Registration(check, clientName, failureStatus: null));
                }
            );
        services.ConfigureOpenTelemetryTracerProvider(
            (provider, traces) =>
            {
                if (!Settings(provider).DisableTracing)
                    traces.AddSource(Telemetry.Name);
            }
        );
        services.ConfigureOpenTelemetryMeterProvider(
            (provider, metrics) =>
            {
                if (!Settings(provider).DisableMetrics)
                    metrics.AddMeter(Telemetry.Name);
            }
        );

        RaftQueueClientOptions Settings(IServiceProvider provider) =>
            provider.GetRequiredService<IOptionsMonitor<RaftQueueClientOptions>>().Get(optionsName);
    }
}
