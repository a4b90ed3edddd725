namespace RaftQueue.Server.Contracts;

/// <summary>The base class for the parsed body of one kind of request. Each instance belongs to a single request.</summary>
public abstract class BodyRequest
{
    /// <summary>
    /// Reads the reader's current value and records errors in <see cref="RequestScratch.Errors"/>. Called once, by
    /// <see cref="BodyParsing.Run"/>.
    /// </summary>
    public abstract void Read(scoped ref ValueReader reader);
}
