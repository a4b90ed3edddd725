using Microsoft.AspNetCore.Http;
using RaftQueue.JobService;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Checks that requests with large bodies wait for memory capacity, and that requests that finish jobs have separate capacity, so
/// that new work cannot block them.
/// </summary>
public sealed class RequestLimiterTests
{
    private const int MiB = 1 << 20;

    private readonly RequestLimiter _limiter = new(maxBytes: 8 * MiB, maxBodyBytes: 2 * MiB, waitMs: 50);

    [Fact]
    public async Task AtCapacityNewWorkIsRejectedAndFinishingWorkIsServed()
    {
        IDisposable?[] held =
        [
            await AcquireAsync(WorkLane.NewWork, 2 * MiB),
            await AcquireAsync(WorkLane.NewWork, 2 * MiB),
            await AcquireAsync(WorkLane.NewWork, 2 * MiB),
        ];
        Assert.All(held, Assert.NotNull);
        Assert.Null(await AcquireAsync(WorkLane.NewWork, 100_000));
        Assert.NotNull(await AcquireAsync(WorkLane.NewWork, 1_000));
        Assert.NotNull(await AcquireAsync(WorkLane.Finishing, 2 * MiB));
        Assert.NotNull(await AcquireAsync(WorkLane.Status, 2 * MiB));

        held[0]!.Dispose();
        Assert.NotNull(await AcquireAsync(WorkLane.NewWork, 100_000));
    }

    [Fact]
    public async Task AnOversizedBodyCountsAsTheMaximumSize()
    {
        Assert.NotNull(await AcquireAsync(WorkLane.NewWork, long.MaxValue));
    }

    [Fact]
    public async Task ATokenBeyondItsShareWaitsInOrderWithoutBlockingOthers()
    {
        var memory = new BodyMemory(capacityBytes: 100);
        using var giveUp = new CancellationTokenSource();
        IDisposable held = memory.TryAcquire("a", 70)!;
        Task<IDisposable?> large = memory.AcquireAsync("a", 11, CancellationToken.None);
        Task<IDisposable?> small = memory.AcquireAsync("a", 1, giveUp.Token);
        Assert.NotNull(await memory.AcquireAsync("b", 10, CancellationToken.None));
        Assert.Equal(80, memory.UsedBytes);

        await giveUp.CancelAsync();
        Assert.Null(await small);
        held.Dispose();
        Assert.NotNull(await large);
        Assert.Equal(21, memory.UsedBytes);
    }

    [Fact]
    public async Task ABodyOfTheMaximumSizeLeavesRoomForOtherAcks()
    {
        Assert.NotNull(await AcquireAsync(WorkLane.Finishing, 2 * MiB));
        Assert.NotNull(await AcquireAsync(WorkLane.Finishing, 100_000));
    }

    private async Task<IDisposable?> AcquireAsync(WorkLane lane, long bytes) =>
        await _limiter.AcquireAsync(Caller.Anonymous, new DefaultHttpContext { Request = { ContentLength = bytes } }, lane);
}
