namespace RaftQueue.Server.Contracts;

/// <summary>The optional body of a request that has no fields. If present, it must be an empty object.</summary>
public sealed class NoFieldsRequest(RequestScratch scratch) : BodyRequest
{
    private static readonly Fields Names = new();

    public override void Read(scoped ref ValueReader reader)
    {
        if (Names.TryOpen(ref reader, scratch.Errors, null, out ObjectMembers members))
            members.Next(ref reader, out _);
    }
}
