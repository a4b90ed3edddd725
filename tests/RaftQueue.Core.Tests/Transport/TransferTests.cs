using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

public sealed class TransferTests
{
    private static readonly ShardId s_shard = new(3);

    [Fact]
    [Trait("Category", "Long")]
    public async Task PagesAndNodesArriveInRequestOrder()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        var source = new PageSource(pages: 5_000);
        two.Network.TransferSource = source;
        one.Start(two);
        two.Start(one);
        await using (ITransferStream stream = await OpenAsync(one, two, new LogIndex(100)))
        {
            Assert.Equal(source.Info, stream.Info.ToArray());
            Assert.Equal((s_shard, new LogIndex(100)), source.LastRequest);
            uint next = 1;
            uint taken = 0;
            while (taken < 5_010)
            {
                while (next <= 5_010 && stream.Outstanding < TransferLimits.MaxOutstanding)
                {
                    PageName[] names = new PageName[1 + (next % TransferLimits.MaxNames)];
                    for (int i = 0; i < names.Length; i++)
                        names[i] = next % 7 == 3 ? new PageName(1, next, next++) : PageSource.Page(next++);
                    Assert.Null(await stream.RequestAsync(names, CancellationToken.None));
                }

                taken += Check(await stream.ReadAsync(CancellationToken.None), pages: 5_000);
            }
        }

        await UntilClosedAsync(source);
    }

    [Fact]
    public async Task ACheckpointThatIsGoneIsOpenedAgainOnTheSameConnection()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        var source = new PageSource(pages: 100) { GoneAfter = 2 };
        two.Network.TransferSource = source;
        one.Start(two);
        two.Start(one);
        await using ITransferStream stream = await OpenAsync(one, two, default);
        for (int round = 1; round <= 3; round++)
        {
            for (uint i = 1; i <= 4; i++)
                Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(i) }, CancellationToken.None));
            Assert.Equal(1u, Check(await stream.ReadAsync(CancellationToken.None), 100));
            Assert.Equal(1u, Check(await stream.ReadAsync(CancellationToken.None), 100));
            Assert.True((await stream.ReadAsync(CancellationToken.None)).IsGone);
            Assert.True((await stream.ReadAsync(CancellationToken.None)).IsGone);
            source.Info = [(byte)round];
            Assert.Equal(TransferOutcome.Opened, await stream.ReopenAsync(new LogIndex(round), CancellationToken.None));
            Assert.Equal(source.Info, stream.Info.ToArray());
            Assert.Equal((round + 1, 1), (source.Opened, source.Open));
        }

        source.HasNoCheckpoint = true;
        Assert.Equal(TransferOutcome.NotAvailable, await stream.ReopenAsync(default, CancellationToken.None));
        Assert.Equal(0, source.Open);
    }

    [Fact]
    public async Task AFailureToOpenIsReturnedAsAnOutcome()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        one.Start(two);
        two.Start(one);
        TransferOpening none = await one.Network.Transfers.OpenAsync(two.Id, s_shard, default, CancellationToken.None);
        Assert.Equal(TransferOutcome.NotAvailable, none.Outcome);
        TransferOpening unknownNode = await one.Network.Transfers.OpenAsync(
            new NodeId(9),
            s_shard,
            default,
            CancellationToken.None
        );
        Assert.Equal(TransferOutcome.Unreachable, unknownNode.Outcome);
        await using var other = new TestNode(3, mine => mine with { ClusterId = "d" });
        other.Start(two);
        TransferOpening rejected = await other.Network.Transfers.OpenAsync(two.Id, s_shard, default, CancellationToken.None);
        Assert.Equal((TransferOutcome.Refused, "ClusterId is d here and c on node 2"), (rejected.Outcome, rejected.Reason));
    }

    [Fact]
    public async Task TheStreamFailsPermanentlyWhenTheSenderStops()
    {
        await using var one = new TestNode(1);
        var two = new TestNode(2);
        two.Network.TransferSource = new PageSource(pages: 100);
        one.Start(two);
        two.Start(one);
        await using ITransferStream stream = await OpenAsync(one, two, default);
        Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(1) }, CancellationToken.None));
        Assert.Equal(1u, Check(await stream.ReadAsync(CancellationToken.None), 100));
        Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(2) }, CancellationToken.None));
        await two.DisposeAsync();
        TransferReadResult response = await stream.ReadAsync(CancellationToken.None);
        if (response.Broken is null)
        {
            // The sender managed to respond just before it stopped. Send another request, which must report the broken
            // connection.
            Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(3) }, CancellationToken.None));
            response = await stream.ReadAsync(CancellationToken.None);
        }

        Assert.NotNull(response.Broken);
        Assert.NotNull(await stream.RequestAsync(new[] { PageSource.Page(3) }, CancellationToken.None));
    }

    [Theory]
    [InlineData("no checkpoint is open")]
    [InlineData("no names")]
    [InlineData("too many names")]
    [InlineData("an impossible name")]
    [InlineData("half a name")]
    [InlineData("not a request")]
    [InlineData("another kind")]
    [InlineData("no frame")]
    [Trait("Category", "Long")]
    public async Task AnInvalidRequestClosesOnlyItsOwnConnection(string what)
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        var source = new PageSource(pages: 100);
        two.Network.TransferSource = source;
        one.Start(two);
        two.Start(one);
        await one.UntilConnectedAsync(two);
        using (RawPeer raw = await RawPeer.HandshakenAsync(two, self: 1, purpose: ConnectionPurpose.Transfer))
        {
            if (what != "no checkpoint is open")
            {
                await raw.WriteAsync(RawPeer.Frame(FrameKind.TransferRequest, [0x92, 3, 0], sender: 100, target: 200));
                Assert.Equal(FrameKind.TransferHead, (await raw.ReadAsync())!.Value.Header.Kind);
            }

            await raw.WriteAsync(
                what switch
                {
                    "no checkpoint is open" => RequestFrame(1, 0, 1, 1),
                    "no names" => RequestFrame(0, 0, 1, 1),
                    "too many names" => RequestFrame(TransferLimits.MaxNames + 1, 0, 1, 1),
                    "an impossible name" => RequestFrame(1, 4, 0, 1),
                    "half a name" => RawPeer.Frame(FrameKind.PageRequest, [0x91, 0x91, 0x93, 0, 1], sender: 100, target: 200),
                    "not a request" => RawPeer.Frame(FrameKind.TransferRequest, [0x92, 3], sender: 100, target: 200),
                    "another kind" => RawPeer.Frame(FrameKind.Forward, [1], sender: 100, target: 200),
                    _ => new byte[200],
                }
            );
            await raw.UntilClosedAsync();
        }

        await UntilClosedAsync(source);
        Assert.True(one.Handler.IsConnected(two.Id));
        await using ITransferStream stream = await OpenAsync(one, two, default);
    }

    [Theory]
    [InlineData("another kind")]
    [InlineData("too short")]
    [InlineData("too long")]
    [InlineData("found more than was asked for")]
    [InlineData("found nothing and sends it")]
    [InlineData("no frame")]
    public async Task AnInvalidResponseFailsTheStream(string what)
    {
        await using var one = new TestNode(1);
        using var listener = new RawListener();
        one.Network.UpdatePeers([]);
        one.Start();
        one.Network.UpdatePeers([listener.AddressOf(2)]);
        byte[] page = PageSource.ContentOf(PageSource.Page(1));
        byte[] bad = what switch
        {
            "another kind" => RawPeer.Frame(FrameKind.TransferHead, Wire.Encode(new PageResponse([true], page)), 200, 100),
            "too short" => ResponseFrame([true], page[1..]),
            "too long" => ResponseFrame([true], [.. page, 0]),
            "found more than was asked for" => ResponseFrame([true, true], [.. page, .. page]),
            "found nothing and sends it" => ResponseFrame([false], page),
            _ => new byte[200],
        };
        Task<TransferOpening> opening = one.Network.Transfers.OpenAsync(new NodeId(2), s_shard, default, CancellationToken.None);
        using RawPeer sender = await AcceptTransferAsync(listener);
        await using ITransferStream stream = (await opening).Stream!;
        Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(1) }, CancellationToken.None));
        await sender.WriteAsync(bad);
        Assert.NotNull((await stream.ReadAsync(CancellationToken.None)).Broken);
    }

    [Fact]
    public async Task AStalledSenderTimesOut()
    {
        await using var one = new TestNode(1, options: options => options with { TransferIdleMs = 300 });
        using var listener = new RawListener();
        one.Start();
        one.Network.UpdatePeers([listener.AddressOf(2)]);
        for (int attempt = 0; ; attempt++)
        {
            Assert.True(attempt < 100, "The node opened no transfer.");
            Task<TransferOpening> opening = one.Network.Transfers.OpenAsync(
                new NodeId(2),
                s_shard,
                default,
                CancellationToken.None
            );
            using RawPeer sender = await AcceptTransferAsync(listener);
            await using ITransferStream? stream = (await opening).Stream;
            if (stream is null)
                // The test's short idle timeout also applies while the transfer is being opened. Retry if it expired before the
                // transfer was open.
                continue;
            Assert.Null(await stream.RequestAsync(new[] { PageSource.Page(1) }, CancellationToken.None));
            Assert.NotNull((await stream.ReadAsync(CancellationToken.None)).Broken);
            break;
        }

        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            one.Network.Transfers.OpenAsync(new NodeId(2), s_shard, default, cancelled.Token)
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public async Task AStalledReceiverIsClosedAndItsCheckpointReleased(bool sendsRequests)
    {
        await using var two = new TestNode(2, options: options => options with { TransferIdleMs = 300 });
        await using var one = new TestNode(1);
        var source = new PageSource(pages: 1_000_000);
        two.Network.TransferSource = source;
        two.Start(one);
        byte[] request = RequestFrame(TransferLimits.MaxNames, 0, 1, 1);
        using RawPeer raw = await OpenRawTransferAsync(two);

        // The receiver requests more pages than the socket buffers hold and never reads them. The sending node must end the
        // transfer, and may close the connection before all requests are written.
        Exception? closed = await Record.ExceptionAsync(async () =>
        {
            for (int i = 0; sendsRequests && i < 2_000; i++)
                await raw.WriteAsync(request);
        });
        if (closed is not null)
            Assert.IsType<System.Net.Sockets.SocketException>(closed);
        await UntilClosedAsync(source);
    }

    [Fact]
    public async Task TheTransferRateIsBounded()
    {
        var budget = new TransferBudget(bytesPerSecond: 1);
        using var stops = new CancellationTokenSource();
        Assert.True(budget.TakeAsync(0, stops.Token).AsTask().IsCompletedSuccessfully);
        Task held = budget.TakeAsync(100_000, stops.Token).AsTask();
        Assert.False(held.IsCompleted);
        Assert.False(budget.TakeAsync(1, stops.Token).AsTask().IsCompleted);
        await stops.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => held);
    }

    private static async Task<ITransferStream> OpenAsync(TestNode one, TestNode two, LogIndex atLeast)
    {
        TransferOpening opening = await one.Network.Transfers.OpenAsync(two.Id, s_shard, atLeast, CancellationToken.None);
        Assert.True(opening.IsOpen, opening.Reason);
        return opening.Stream;
    }

    private static async Task<RawPeer> AcceptTransferAsync(RawListener listener)
    {
        while (true)
        {
            RawPeer caller = await listener.AcceptAsync();
            (FrameHeader _, byte[] payload) = (await caller.ReadAsync())!.Value;
            Assert.True(ControlMessageCodec.TryDecode(payload, out HelloMessage? hello));
            if (hello.Purpose != ConnectionPurpose.Transfer)
            {
                caller.Dispose();
                continue;
            }

            await caller.SendHelloReplyAsync(self: 2, target: 1);
            Assert.Equal(FrameKind.TransferRequest, (await caller.ReadAsync())!.Value.Header.Kind);
            await caller.WriteAsync(RawPeer.Frame(FrameKind.TransferHead, [0x92, 0, 0xc4, 1, 7], 200, 100));
            return caller;
        }
    }

    /// <summary>
    /// Opens a transfer from the node over a raw connection. Dials again if the node's short idle timeout closes the connection
    /// before the request arrives.
    /// </summary>
    private static async Task<RawPeer> OpenRawTransferAsync(TestNode node)
    {
        for (int attempt = 0; attempt < 100; attempt++)
        {
            RawPeer raw = await RawPeer.HandshakenAsync(node, self: 1, purpose: ConnectionPurpose.Transfer);
            await raw.WriteAsync(RawPeer.Frame(FrameKind.TransferRequest, [0x92, 3, 0], sender: 100, target: 200));
            if (await raw.ReadAsync() is { Header.Kind: FrameKind.TransferHead })
                return raw;
            raw.Dispose();
        }

        throw new InvalidOperationException("The node opened no transfer.");
    }

    private static byte[] RequestFrame(int count, int level, uint number, ulong hash)
    {
        PageName[] names = [.. Enumerable.Repeat(new PageName(level, number, hash), count)];
        return RawPeer.Frame(FrameKind.PageRequest, Wire.Encode(new PageRequest(names)), sender: 100, target: 200);
    }

    private static byte[] ResponseFrame(bool[] found, byte[] contents) =>
        RawPeer.Frame(FrameKind.PageResponse, Wire.Encode(new PageResponse(found, contents)), sender: 200, target: 100);

    private static uint Check(TransferReadResult response, int pages)
    {
        Assert.Null(response.Broken);
        Assert.False(response.IsGone);
        ReadOnlyMemory<byte> contents = response.Contents;
        for (int i = 0; i < response.Names.Count; i++)
        {
            PageName name = response.Names[i];
            Assert.Equal(name.Level > 0 || name.Number <= pages, response.Found[i]);
            if (!response.Found[i])
                continue;
            Assert.True(contents.Span[..name.ContentBytes].SequenceEqual(PageSource.ContentOf(name)), $"{name}");
            contents = contents[name.ContentBytes..];
        }

        Assert.True(contents.IsEmpty);
        return (uint)response.Names.Count;
    }

    private static async Task UntilClosedAsync(PageSource source)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (source.Open > 0)
            await Task.Delay(5, limit.Token);
    }
}
