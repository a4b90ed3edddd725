using Microsoft.Extensions.Configuration;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>Implements <c>raftqueue serve</c>, which runs one node as a process.</summary>
public static class RaftQueueServer
{
    /// <summary>The exit code for a failure that a restart repairs; see <see cref="NodeFailure"/>.</summary>
    public const int NeedsRestart = 4;

    /// <summary>The stop reason that a node logs after it has been removed from the cluster.</summary>
    public const string RemovedReason = "it was removed from the cluster";

    private const int Done = 0;
    private const int Failed = 1;
    private const int UsageError = 2;

    /// <summary>
    /// Runs until a signal arrives, <paramref name="stop"/> is canceled or the node stops. Returns the exit code: 0 after a
    /// requested stop, 1 on failure, <see cref="NeedsRestart"/> if a restart is needed, or 2 for an invalid setting, another
    /// node's data directory, an unsupported cluster version or a node that is already running. Errors are printed as one line on
    /// standard error.
    /// </summary>
    /// <param name="args"><c>--config FILE</c> and settings (<c>--RaftQueue:NodeId=2</c>).</param>
    public static async Task<int> RunAsync(string[] args, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(args);
        // Register before the node starts, so that a signal during startup is handled like any other.
        using var stopRequest = new StopRequest(stop);
        try
        {
            IConfiguration configuration = ConfigurationSources.Build(args);
            ServerOptions options = SettingsReader.Read(configuration, memoryLimitMiB: CgroupMemory.ReadLimitMiB());
            RaftQueueHost host = await RaftQueueHost.StartAsync(options with { OwnsThreadPool = true }, configuration);
            return await RunAsync(host, stopRequest);
        }
        catch (Exception exception) when (exception is SettingsException or NodeStartException)
        {
            // A disk error can be temporary, and supervisors do not restart the node after a usage error.
            return await ExitAsync(exception.InnerException is DiskException ? Failed : UsageError, exception.Message);
        }
        catch (IOException exception)
        {
            return await ExitAsync(Failed, exception.Message);
        }
    }

    private static async Task<int> RunAsync(RaftQueueHost host, StopRequest stopRequest)
    {
        var serviceManager = new ServiceManager(Environment.GetEnvironmentVariable("NOTIFY_SOCKET"), host.Server.Logger);
        serviceManager.NotifyReady();
        await Task.WhenAny(stopRequest.Reason, host.Ended);
        if (!stopRequest.Reason.IsCompleted && await host.Ended is { } failure)
            return await FailAsync(failure, mayRestart: true);

        // A failed node does not report this, because it may restart in the same process, which systemd would then kill.
        serviceManager.NotifyStopping();
        if (stopRequest.IsSigterm && host.Server.Options.ShutdownDelayMs is > 0 and int delayMs)
        {
            Task delay = stopRequest.DelayAsync(TimeSpan.FromMilliseconds(delayMs));
            host.Server.BeginShutdownDelay();
            ServerLog.ShutdownDelayed(host.Server.Logger, delayMs);
            if (await Task.WhenAny(delay, host.Ended) != delay && await host.Ended is { } lateFailure)
                return await FailAsync(lateFailure, mayRestart: false);
        }

        await host.StopAsync(stopRequest.Reason.IsCompleted ? await stopRequest.Reason : RemovedReason);
        return Done;
    }

    /// <summary>
    /// Exits without a graceful stop. This process must not serve any more requests, and a stuck loop would block the stop.
    /// </summary>
    private static Task<int> FailAsync(Exception failure, bool mayRestart) =>
        failure is NodeStartException or UnsupportedVersionException
            ? ExitAsync(UsageError, failure.Message)
            : ExitAsync(
                mayRestart && NodeFailure.IsRepairedByRestart(failure) ? NeedsRestart : Failed,
                $"the node failed and is stopping: {failure.Message}"
            );

    /// <summary>Prints the reason for exiting as one line and returns the exit code.</summary>
    private static async Task<int> ExitAsync(int exitCode, string reason)
    {
        await Console.Error.WriteLineAsync($"raftqueue: {reason.ReplaceLineEndings(" ")}");
        return exitCode;
    }
}
