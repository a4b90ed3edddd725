using System.Text;

namespace RaftQueue.Faktory.Commands;

/// <summary>The context of one client command.</summary>
/// <param name="Door">The front end that executes the command.</param>
/// <param name="Worker">The client's <c>wid</c>, which is empty for a producer.</param>
/// <param name="Arguments">The text after the verb: JSON or a list of names.</param>
/// <param name="CallerGone">Signaled when the client disconnects.</param>
internal sealed record CommandContext(FaktoryDoor Door, byte[] Worker, ReadOnlyMemory<byte> Arguments, CancellationToken CallerGone)
{
    public string[] Words() => Encoding.UTF8.GetString(Arguments.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
