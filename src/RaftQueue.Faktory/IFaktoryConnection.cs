using System.IO.Pipelines;
using RaftQueue.JobService;

namespace RaftQueue.Faktory;

/// <summary>
/// A Faktory client's connection, together with the connection and memory limits of the server that accepted it.
/// </summary>
public interface IFaktoryConnection
{
    IDuplexPipe Transport { get; }

    /// <summary>The client's IP address, or empty if it is unknown.</summary>
    string Address { get; }

    /// <summary>Signaled when the client disconnects or closes its sending side.</summary>
    CancellationToken Closed { get; }

    /// <summary>Whether the server needs this connection for other clients if the current command has failed.</summary>
    bool MustClose { get; }

    /// <summary>Reports that the client's HELLO had a wrong password or none.</summary>
    void ReportFailedLogin(bool isPasswordMissing);

    /// <summary>Reports that the client's HELLO had the previous password, which is accepted only during a rotation.</summary>
    void ReportPreviousPassword();

    /// <summary>Marks the start of a command. The connection is not idle until <see cref="End"/> is called.</summary>
    void Begin(Caller caller);

    /// <summary>Marks that the response to the command was sent.</summary>
    void End();

    /// <summary>
    /// Returns whether this connection may start new work, such as a push or a fetch. False while the server is at its connection
    /// limit or the token has used its share of it; commands that finish jobs are still allowed.
    /// </summary>
    bool MayBeginWork();

    /// <summary>Waits for the turn of a known command. Returns false if the server is overloaded.</summary>
    ValueTask<bool> TryAdmitAsync(string verb, int lineBytes, bool isFinishing);

    /// <summary>
    /// Waits until the client accepts a part of a response, which counts against the server's memory until <see cref="End"/>.
    /// </summary>
    /// <exception cref="TimeoutException">The client must be disconnected.</exception>
    Task AwaitWriteAsync(Task write, int responseBytes);

    /// <summary>
    /// Reserves buffer capacity for a long line, or returns null if none is available. Dispose the reservation after responding.
    /// </summary>
    /// <param name="bytes">The maximum length of the line.</param>
    /// <param name="isFinishing">Whether the command finishes work, which takes priority over new work.</param>
    ValueTask<IDisposable?> ReserveBufferAsync(int bytes, bool isFinishing);
}
