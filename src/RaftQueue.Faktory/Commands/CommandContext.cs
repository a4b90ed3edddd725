using System.Text;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Commands;

/// <summary>The context of one client command.</summary>
/// <param name="Worker">The client's Faktory worker id (<c>wid</c>), which is empty for a producer.</param>
/// <param name="Arguments">The text after the verb: JSON or a list of names.</param>
/// <param name="Aborted">Signaled when the client disconnects.</param>
internal sealed record CommandContext(
    FaktoryFrontEnd FrontEnd,
    Caller Caller,
    byte[] Worker,
    ReadOnlyMemory<byte> Arguments,
    CancellationToken Aborted
)
{
    public string[] Words() => Encoding.UTF8.GetString(Arguments.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
