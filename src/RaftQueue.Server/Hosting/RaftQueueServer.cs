using Microsoft.Extensions.Configuration;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Hosting;

/// <summary>Implements <c>raftqueue serve</c>, which runs one node as a process.</summary>
public static class RaftQueueServer
{
    /// <summary>The exit code for a failure that a restart repairs; see <see cref="NodeFailure"/>.</summary>
    public const int WantsStart = 4;

    /// <summary>The stop reason that a node logs after it has been removed from the cluster.</summary>
    public const string RemovedReason = "it was removed from the cluster";

    private const int Done = 0;
    private const int Failed = 1;
    private const int WrongUsage = 2;

    /// <summary>
    /// Runs until a signal arrives, <paramref name="stop"/> is canceled or the node stops. Returns the exit code: 0 after a
    /// requested stop, 1 on failure, <see cref="WantsStart"/> if a restart is needed, or 2 for an invalid setting, another node's
    /// data directory or a node that is already running. Errors are printed as one line on standard error.
    /// </summary>
    /// <param name="args"><c>--config FILE</c> and settings (<c>--RaftQueue:NodeId=2</c>).</param>
    public static async Task<int> RunAsync(string[] args, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(args);
        // Register before the node starts, so that a signal during startup is handled like any other.
        using var asked = new StopRequest(stop);
        try
        {
            IConfiguration configuration = ConfigurationSources.Build(args);
            ServerOptions options = SettingsReader.Read(configuration);
            RaftQueueHost host = await RaftQueueHost.StartAsync(options, configuration).ConfigureAwait(false);
            return await RunAsync(host, asked.Reason).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is SettingsException or NodeStartException)
        {
            return await EndAsync(WrongUsage, exception.Message).ConfigureAwait(false);
        }
        catch (IOException exception)
        {
            return await EndAsync(Failed, exception.Message).ConfigureAwait(false);
        }
    }

    private static async Task<int> RunAsync(RaftQueueHost host, Task<string> asked)
    {
        await Task.WhenAny(asked, host.Ended).ConfigureAwait(false);
        if (!asked.IsCompleted && await host.Ended.ConfigureAwait(false) is { } why)
        {
            if (why is NodeStartException) return await EndAsync(WrongUsage, why.Message).ConfigureAwait(false);
            // Exit without a graceful stop. This process must not serve any more requests, and a stuck loop would block the stop.
            return await EndAsync(NodeFailure.IsMendedByStart(why) ? WantsStart : Failed, $"the node failed and is stopping: {why.Message}").ConfigureAwait(false);
        }

        await host.StopAsync(asked.IsCompleted ? await asked.ConfigureAwait(false) : RemovedReason).ConfigureAwait(false);
        return Done;
    }

    /// <summary>Prints the reason for exiting as one line and returns the exit code.</summary>
    private static async Task<int> EndAsync(int exitCode, string why)
    {
        await Console.Error.WriteLineAsync($"raftqueue: {why.ReplaceLineEndings(" ")}").ConfigureAwait(false);
        return exitCode;
    }
}
