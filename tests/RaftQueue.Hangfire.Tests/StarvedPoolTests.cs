using System.Diagnostics;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>
/// Runs <see cref="StarvedProgram"/>, whose thread pool executes nothing at all. The program must still resolve a host name,
/// connect, negotiate TLS and fail over.
/// </summary>
[Collection(HangfireCollection.Name)]
[Trait("Category", "Long")]
public sealed class StarvedPoolTests(Cluster cluster) : IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(90);

    private readonly string _queue = $"starved-{Guid.NewGuid():N}";
    private readonly TlsRelay _relay = new(cluster.Options.Servers[0]);
    private Process? _program;

    public void Dispose()
    {
        _program?.Kill();
        _program?.Dispose();
        _relay.Dispose();
    }

    [Fact]
    public async Task HangfiresCallsNeedNoPoolThread()
    {
        // Deleting a finished job polls a bulk operation.
        await using App app = await App.StartAsync(cluster.Options, $"{_queue}-other");
        string finished = app.Client.Enqueue($"{_queue}-other", () => StarvedProgram.DoNothing());
        await app.WaitForAsync(finished, "Succeeded");

        Process program = Start("call", cluster.Options.Token!);
        await ExpectLineAsync("blocked");
        await program.StandardInput.WriteLineAsync(finished);
        await ExpectLineAsync("done");
        Assert.Equal(StarvedProgram.Callers, (await cluster.Admin.Administration.GetQueueAsync(_queue))!.Counts.Ready);
        Assert.Null(await cluster.Admin.GetJobAsync(finished));
    }

    /// <summary>
    /// The first job has ended but cannot be acked, and the second is granted but cannot start. Both must keep their leases.
    /// </summary>
    [Fact]
    public async Task LeasesAreKeptWithoutAPoolThread()
    {
        await using App app = await App.StartAsync(cluster.Options);
        string first = app.Client.Enqueue(_queue, () => StarvedProgram.BlockPool());
        Process program = Start("serve", (await cluster.WithTokenAsync(new(_queue, [TokenRole.Work], [_queue]))).Token!);
        await ExpectLineAsync("blocked");
        _relay.FailOver();
        string second = app.Client.Enqueue(_queue, () => StarvedProgram.DoNothing());

        JobInfo granted = await cluster.WaitForAsync(second, job => job.Lease is not null);
        DateTimeOffset until = granted.Lease!.ExpiresAt + (2 * StarvedProgram.Lease);
        await cluster.WaitForAsync(first, job => job.Lease?.ExpiresAt > until);
        await cluster.WaitForAsync(second, job => job.Lease?.ExpiresAt > until);
        await program.StandardInput.WriteLineAsync();
        Assert.Equal(1, (await cluster.WaitForAsync(first, job => job.State == JobState.Succeeded)).Attempt);
        Assert.Equal(1, (await cluster.WaitForAsync(second, job => job.State == JobState.Succeeded)).Attempt);
    }

    private Process Start(string mode, string token)
    {
        string[] arguments = [typeof(StarvedProgram).Assembly.Location, mode, _queue, token, _relay.CertificatePem];
        return _program = Process.Start(
            new ProcessStartInfo("dotnet", [.. arguments, .. _relay.Servers])
            {
                UseShellExecute = false,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
    }

    private async Task ExpectLineAsync(string expected) =>
        Assert.Equal(
            expected,
            await _program!.StandardOutput.ReadLineAsync().WaitAsync(TestTimeout) ?? await _program.StandardError.ReadToEndAsync()
        );
}
