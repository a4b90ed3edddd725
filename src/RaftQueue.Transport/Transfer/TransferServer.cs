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
        GrowingTimeout idle,
        TransferBudget budget,
        CancellationToken stopping
    )
    {
        ITransferReader? reader = null;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(TransferLimits.MaxContentBytes);
        try
        {
            while (true)
            {
                (FrameHeader header, byte[] payload) = await idle.RunAsync(connection.ReadAsync, stopping);
                if (
                    header.Kind == FrameKind.TransferRequest
                    && ControlMessageCodec.TryDecode(payload, out TransferRequest? request)
                )
                {
                    reader?.Dispose();
                    reader = source?.Open(request.Shard, request.AtLeast);
                    await idle.RunAsync(
                        limit => connection.WriteAsync(FrameKind.TransferHead, TransferHead.Of(reader), limit),
                        stopping
                    );
                }
                else if (
                    header.Kind == FrameKind.PageRequest
                    && reader is not null
                    && ControlMessageCodec.TryDecode(payload, out PageRequest? pageRequest)
                )
                {
                    PageResponse response = PageResponse.Read(reader, pageRequest.Names, buffer);
                    await idle.RunAsync(limit => connection.WriteAsync(FrameKind.PageResponse, response, limit), stopping);
                    await budget.TakeAsync(response.Contents.Length, stopping);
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
