namespace RaftQueue.Server.Contracts;

/// <summary>The optional body of a job's retry.</summary>
public sealed class RetryRequest(RequestScratch scratch) : BodyRequest
{
    private static readonly Fields Names = new("force");

    public bool Force { get; private set; }

    public override bool IsShownInAudit => Force;

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, scratch.Errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
            Force = FieldReading.Bool(ref reader, scratch.Errors, name) ?? false;
    }
}
