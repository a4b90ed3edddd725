using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>
/// The JSON body of a request, which every attempt sends unchanged. A serialized body uses a pooled array, because a batch is
/// large enough for the large object heap.
/// </summary>
internal sealed class RequestBody : IBufferWriter<byte>
{
    private const int Released = int.MinValue;

    private readonly bool _isPooled;
    private byte[] _bytes;

    // The number of writes in progress. It is negative once the array has been returned to the pool.
    private int _writes;

    public RequestBody(byte[] json) => (_bytes, Length) = (json, json.Length);

    private RequestBody() => (_bytes, _isPooled) = ([], true);

    public int Length { get; private set; }

    public static RequestBody Serialize<T>(T value, JsonTypeInfo<T> type)
    {
        var body = new RequestBody();
        using var writer = new Utf8JsonWriter(
            body,
            new JsonWriterOptions
            {
                Encoder = type.Options.Encoder,
                MaxDepth = ClientJson.MaxDepth,
                SkipValidation = true,
            }
        );
        JsonSerializer.Serialize(writer, value, type);
        return body;
    }

    /// <summary>Serializes a worker's request, and rejects a value that JSON cannot represent as a node would.</summary>
    public static RequestBody SerializeOrReject<T>(T value, JsonTypeInfo<T> type)
    {
        try
        {
            return Serialize(value, type);
        }
        catch (Exception exception)
            when (exception is ArgumentException or JsonException or InvalidOperationException or NotSupportedException)
        {
            throw new RaftQueueException("invalid_request", $"The request cannot be serialized: {exception.Message}", exception)
            {
                Status = 400,
            };
        }
    }

    /// <exception cref="ObjectDisposedException">The body has been released.</exception>
    public async Task WriteToAsync(Stream stream, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Interlocked.Increment(ref _writes) < 0, this);
        try
        {
            await stream.WriteAsync(_bytes.AsMemory(0, Length), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _writes);
        }
    }

    /// <summary>Writes the body for a blocking call, which cannot release it at the same time.</summary>
    public void WriteTo(Stream stream) => stream.Write(_bytes, 0, Length);

    /// <summary>
    /// Returns the array to the pool. If an HTTP handler is still writing it, for example for an abandoned attempt, the array is
    /// left to the garbage collector instead, so that the write never sends another request's bytes.
    /// </summary>
    public void Release()
    {
        if (_isPooled && Interlocked.CompareExchange(ref _writes, Released, 0) == 0)
            ArrayPool<byte>.Shared.Return(_bytes);
    }

    void IBufferWriter<byte>.Advance(int count) => Length += count;

    Memory<byte> IBufferWriter<byte>.GetMemory(int sizeHint) => Reserve(sizeHint);

    Span<byte> IBufferWriter<byte>.GetSpan(int sizeHint) => Reserve(sizeHint).Span;

    private Memory<byte> Reserve(int bytes)
    {
        int needed = checked(Length + Math.Max(bytes, 1));
        if (needed > _bytes.Length)
        {
            // The pool rounds sizes up to a power of two, so the array at least doubles.
            byte[] larger = ArrayPool<byte>.Shared.Rent(needed);
            _bytes.AsSpan(0, Length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_bytes);
            _bytes = larger;
        }

        return _bytes.AsMemory(Length);
    }
}
