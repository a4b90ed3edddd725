using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of <c>PUT /v1/quotas/{pattern}</c>: a maximum number of queues, of bytes, or both.</summary>
public sealed class QuotaRequest(string pattern, RequestErrors errors) : BodyRequest
{
    private static readonly Fields Names = new("maxQueues", "maxBytes");

    public Quota Quota { get; private set; } = new(pattern, null, null);

    public override bool IsShownInAudit => true;

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            long? bound = FieldReading.Integer(ref reader, errors, name, 0, Quota.MaxValue);
            Quota = name == "maxQueues" ? Quota with { MaxQueues = bound } : Quota with { MaxBytes = bound };
        }

        if (!errors.Any && Quota is { MaxQueues: null, MaxBytes: null })
            errors.Add("Must have maxQueues, maxBytes or both.");
    }
}
