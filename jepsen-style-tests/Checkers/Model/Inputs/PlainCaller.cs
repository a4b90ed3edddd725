using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>The access token on whose behalf a command runs, in simple types.</summary>
/// <param name="Queues">Queue names, or prefixes followed by <c>*</c>, separated by commas.</param>
/// <param name="Owner">The number that marks the jobs that the command enqueues, or 0.</param>
/// <param name="KeepsHeaders">Whether the caller cannot see a queue's default headers.</param>
public sealed record PlainCaller(ulong TokenId, string Queues = "*", ulong Owner = 0, bool KeepsHeaders = false)
{
    public bool MayUse(string queue) =>
        Queues
            .Split(',')
            .Any(each => each.EndsWith('*') ? queue.StartsWith(each[..^1], StringComparison.Ordinal) : queue == each);

    /// <summary>Returns a copy of a command body with this caller in its envelope.</summary>
    public byte[] AddTo(byte[] body)
    {
        using var encoded = new PooledBuffer();
        new CommandCaller
        {
            TokenId = TokenId,
            Queues = Encoding.ASCII.GetBytes(Queues),
            Owner = Owner,
            KeepsHeaders = KeepsHeaders,
        }.Write(new MessagePackWriter(encoded));
        return CommandEnvelope.WithCaller(body, encoded.WrittenSpan);
    }
}
