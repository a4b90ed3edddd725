namespace RaftQueue.Harness;

/// <summary>A node or a worker that a suite starts, signals and restarts.</summary>
internal interface IManagedProcess : IDisposable
{
    bool IsRunning { get; }

    string LogFile { get; }

    void Start();

    /// <summary>Sends one of the <see cref="Signals"/>.</summary>
    void Send(int signal);

    /// <summary>Returns the exit code.</summary>
    /// <exception cref="IOException">The process did not exit in time.</exception>
    int WaitForExit();
}
