using Microsoft.AspNetCore.Http;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Tests.Http;

/// <summary>
/// Checks that requests with large bodies wait for memory capacity, and that requests that finish jobs have separate capacity, so
/// that new work cannot block them.
/// </summary>
public sealed class RequestLimiterTests : IDisposable
{
    private const int MiB = 1 << 20;

    private readonly RequestLimiter _limiter = new(maxBytes: 8 * MiB, maxBodyBytes: 2 * MiB, waitMs: 50);

    public void Dispose() => _limiter.Dispose();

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

    private async Task<IDisposable?> AcquireAsync(WorkLane lane, long bytes) =>
        await _limiter.AcquireAsync(new DefaultHttpContext { Request = { ContentLength = bytes } }, lane);
}
