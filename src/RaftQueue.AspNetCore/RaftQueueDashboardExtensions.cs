using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftQueue.AspNetCore;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Provides the extension methods that serve the dashboard from the application.</summary>
public static class RaftQueueDashboardExtensions
{
    /// <summary>
    /// Serves the dashboard of the node or cluster that the registered client uses:
    /// <c>app.MapRaftQueueDashboard("/jobs").RequireAuthorization("admins")</c>. The application fails to start unless you call
    /// <c>RequireAuthorization</c> or <c>AllowAnonymous</c>. Tokens, backups, leases and cluster changes are never reachable.
    /// Users can only read unless <see cref="RaftQueueDashboardOptions.AccessProvider"/> grants more.
    /// </summary>
    /// <param name="endpoints">The application, or a route group.</param>
    /// <param name="pattern">The dashboard's path.</param>
    /// <returns>A builder for conventions that apply to all endpoints of the dashboard.</returns>
    public static IEndpointConventionBuilder MapRaftQueueDashboard(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string pattern
    ) => endpoints.MapRaftQueueDashboard(pattern, static _ => { });

    /// <inheritdoc cref="MapRaftQueueDashboard(IEndpointRouteBuilder, string)" path="/summary|/returns"/>
    /// <param name="endpoints">The application, or a route group.</param>
    /// <param name="pattern">The dashboard's path.</param>
    /// <param name="configure">Changes the options of this dashboard.</param>
    public static IEndpointConventionBuilder MapRaftQueueDashboard(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string pattern,
        Action<RaftQueueDashboardOptions> configure
    )
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(pattern);
        ArgumentNullException.ThrowIfNull(configure);
        // Each mapping has its own instance, so one dashboard's grants never reach another.
        var options = endpoints
            .ServiceProvider.GetRequiredService<IOptionsFactory<RaftQueueDashboardOptions>>()
            .Create(Options.DefaultName);
        configure(options);
        var proxy = new DashboardProxy(options, endpoints.ServiceProvider.GetRequiredService<IHostEnvironment>());
        RouteGroupBuilder group = endpoints.MapGroup(pattern);
        foreach ((string template, string[] methods) in DashboardRoutes.All)
            group.MapMethods(template, methods, http => proxy.ServeAsync(http, template));
        ((IEndpointConventionBuilder)group).Finally(RequireAuthorizationChoice);
        BuildAtStartup(endpoints);
        return group;
    }

    private static void RequireAuthorizationChoice(EndpointBuilder endpoint)
    {
        object? last = endpoint.Metadata.LastOrDefault(item => item is IAuthorizeData or AuthorizationPolicy or IAllowAnonymous);
        if (last is null)
            throw new InvalidOperationException(
                "The dashboard shows and changes your jobs. Call RequireAuthorization on the result of MapRaftQueueDashboard, "
                    + "or AllowAnonymous if everyone who can reach the application may use it."
            );
        if (last is not IAllowAnonymous && endpoint.Metadata.Any(item => item is IAllowAnonymous))
            throw new InvalidOperationException(
                "AllowAnonymous would override the dashboard's RequireAuthorization. Map it outside the anonymous route group."
            );
    }

    /// <summary>ASP.NET Core would otherwise apply the conventions, and report their errors, only at the first request.</summary>
    private static void BuildAtStartup(IEndpointRouteBuilder endpoints)
    {
        if (endpoints is IApplicationBuilder app)
        {
            EndpointDataSource own = endpoints.DataSources.Last();
            app.Use(next =>
            {
                _ = own.Endpoints;
                return next;
            });
            return;
        }

        // A route group offers no earlier hook. The host logs the exception.
        var lifetime = endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() =>
        {
            try
            {
                _ = endpoints.ServiceProvider.GetRequiredService<EndpointDataSource>().Endpoints;
            }
            catch (InvalidOperationException)
            {
                Environment.ExitCode = 1;
                lifetime.StopApplication();
                throw;
            }
        });
    }
}
