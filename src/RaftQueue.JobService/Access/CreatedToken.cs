using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>The result of creating a secret, and the only place where the secret appears.</summary>
public sealed class CreatedToken(CommandOutcome outcome, string secret) : ICommandResult
{
    public CommandOutcome Outcome => outcome;

    public string Secret => secret;

    /// <summary>Decodes the stored token. The command must have succeeded.</summary>
    public AccessToken ReadToken()
    {
        MessagePackReader body = CommandOutcomes.BodyOf(outcome);
        AccessToken? token = AccessToken.Read(ref body);
        Invariant.That(token is not null, "a created token can be read");
        return token;
    }
}
