using System.Buffers;

namespace RaftQueue.Transport;

/// <summary>
/// The sending side of a transfer connection. It opens checkpoints and serves page requests in order until the receiver closes.
/// TCP flow control throttles it for a slow receiver, and <see cref="TransferBudget"/> does so for a fast one.
/// </summary>
internal static class TransferServer
{
    /// <summary>Serves one connection until it ends. Socket exceptions are propagated.</summary>
    public static async Task ServeAsync(
        PeerConnection connection,
        ITransferSource? source,
        TransportOptions options,
        TransferBudget budget,
        CancellationToken stopping
    )
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        ITransferReader? reader = null;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(TransferLimits.MaxContentBytes);
        try
        {
            while (true)
            {
                idle.CancelAfter(options.TransferIdleMs);
                (FrameHeader header, byte[] payload) = await connection.ReadAsync(idle.Token);
                if (
                    header.Kind == FrameKind.TransferRequest
                    && ControlMessageCodec.TryDecode(payload, out TransferRequest? request)
                )
                {
                    reader?.Dispose();
                    reader = source?.Open(request.Shard, request.AtLeast);
                    await connection.WriteAsync(FrameKind.TransferHead, TransferHead.Of(reader), idle.Token);
                }
                else if (
                    header.Kind == FrameKind.PageRequest
                    && reader is not null
                    && ControlMessageCodec.TryDecode(payload, out PageRequest? pageRequest)
                )
                {
                    PageResponse response = PageResponse.Read(reader, pageRequest.Names, buffer);
                    idle.CancelAfter(options.TransferIdleMs);
                    await connection.WriteAsync(FrameKind.PageResponse, response, idle.Token);
                    await budget.TakeAsync(response.Contents.Length, idle.Token);
                }
                else
                {
                    throw new IOException("invalid transfer request");
                }
            }
        }
        finally
        {
            reader?.Dispose();
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
