using RaftQueue.MessagePack;

namespace RaftQueue.JobService;

/// <summary>
/// A request that was encoded into the caller's buffer while it was parsed. The buffer may be reused as soon as the request has
/// been passed to a service, which takes the bytes before it returns its task. A request can be submitted more than once.
/// </summary>
public abstract class EncodedRequest
{
    private PooledBuffer? _buffer;
    private ReadOnlyMemory<byte> _body;

    private protected EncodedRequest(PooledBuffer buffer) => _buffer = buffer;

    internal ReadOnlyMemory<byte> Body
    {
        get
        {
            Detach();
            return _body;
        }
    }

    /// <summary>Returns the command with the caller in its envelope, which copies it only once.</summary>
    internal ReadOnlyMemory<byte> BodyFor(Caller caller)
    {
        if (_buffer is null)
            return caller.AddTo(_body);
        (_body, _buffer) = (caller.TakeFrom(_buffer), null);
        return _body;
    }

    /// <summary>Takes the bytes out of the buffer, so that it can be reused before the request is submitted.</summary>
    public void Detach()
    {
        if (_buffer is not null)
            (_body, _buffer) = (_buffer.Detach(), null);
    }
}
