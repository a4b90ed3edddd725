using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Testing;
using Xunit;

namespace Imports.Tests;

/// <summary>Each test imports the numbers from 1 to 250, with its own queue and clock.</summary>
public sealed class ImportTests : IDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly string _file = Path.GetTempFileName();
    private readonly ServiceProvider _services;
    private readonly TestQueue _queue;

    public ImportTests()
    {
        File.WriteAllLines(_file, Enumerable.Range(1, 250).Select(number => $"{number}"));
        _services = new ServiceCollection()
            .AddSingleton<TimeProvider>(_clock)
            .AddJobHandler<ImportFile, ImportHandler>("imports")
            .AddJobHandler<Chunk, ChunkHandler>("imports")
            .AddTestQueue()
            .BuildServiceProvider();
        _queue = _services.GetRequiredService<TestQueue>();
    }

    private JobInfo Import => _queue.Jobs.Single(job => job.Type == "import");

    public void Dispose()
    {
        _services.Dispose();
        File.Delete(_file);
    }

    [Fact]
    public async Task AnApprovedImportIsPublished()
    {
        await StartImportAsync();
        _clock.Advance(TimeSpan.FromDays(6));
        var filter = new JobFilter { Queue = "imports-approvals", UniqueKey = Import.Id };
        JobInfo approval = await _queue.Client.Administration.ListJobsAsync(filter).SingleAsync();
        await _queue.Client.CompleteAsync(approval.Id, new Approval("ada"));

        Assert.Equal(1, await _queue.RunDueJobsAsync());
        Assert.Equal("""{"approved":true,"lines":250,"total":31375,"by":"ada"}""", Import.Result?.Text);
        Assert.Equal(1, Import.Attempt);
    }

    [Fact]
    public async Task AnImportIsAbandonedAfterSevenDaysWithoutAnApproval()
    {
        await StartImportAsync();
        _clock.Advance(TimeSpan.FromDays(7) - TimeSpan.FromSeconds(1));
        Assert.Equal(0, await _queue.RunDueJobsAsync());

        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(1, await _queue.RunDueJobsAsync());
        Assert.Equal(new ImportResult(Approved: false, Lines: 250), Import.Result?.To<ImportResult>());
    }

    private async Task StartImportAsync()
    {
        await _queue.Client.EnqueueAsync("imports", new ImportFile(_file));

        // The import runs before and after its three chunks, and then waits for the approval.
        Assert.Equal(5, await _queue.RunDueJobsAsync());
        Assert.Equal(JobState.Blocked, Import.State);
    }
}
