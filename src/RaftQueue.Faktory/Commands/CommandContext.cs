using System.Text;
using RaftQueue.JobService;

namespace RaftQueue.Faktory.Commands;

/// <summary>The context of one client command.</summary>
/// <param name="Worker">The client's Faktory worker id (<c>wid</c>), or empty if it sent none.</param>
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
    private static readonly byte[] UnnamedWorker = "faktory"u8.ToArray();

    /// <summary>
    /// The name under which the client holds leases. Clients without a <c>wid</c> share one name, which keeps them from
    /// finishing the leases of unnamed workers that use other protocols.
    /// </summary>
    public byte[] Worker { get; } = Worker.Length > 0 ? Worker : UnnamedWorker;

    public string[] Words() => Encoding.UTF8.GetString(Arguments.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
