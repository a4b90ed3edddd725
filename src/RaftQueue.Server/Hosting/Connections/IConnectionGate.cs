using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>Holds accepted connections until Kestrel should serve them. Disposing it closes them. Not thread-safe.</summary>
internal interface IConnectionGate : IDisposable
{
    /// <summary>How many connections the thread pool can set up without noticeably delaying other work.</summary>
    int ConnectionsPerTurn { get; }

    bool IsEmpty { get; }

    /// <summary>Whether further connections should be accepted before the next call of <see cref="TakeNext"/>.</summary>
    bool NeedsMore { get; }

    void Add(Socket socket);

    /// <summary>Sheds what is due on the connections that the gate holds. Called at intervals.</summary>
    void Poll();

    /// <summary>Returns a connection for Kestrel, or null if none is due yet.</summary>
    Socket? TakeNext();
}
