using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of <c>PUT /v1/limits/{name}</c>: a concurrency limit, a rate limit or both.</summary>
public sealed class LimitRequest(RequestErrors errors) : BodyRequest
{
    private const long MaxJobs = 1_000_000_000;

    private static readonly Fields Names = new("concurrency", "rate", "scope");
    private static readonly Fields Scopes = new("shard", "cluster");

    public Limit Limit { get; private set; } = new(null, null, IsClusterWide: true);

    public override bool IsShownInAudit => true;

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            switch (name)
            {
                case "concurrency":
                    Limit = Limit with { Concurrency = FieldReading.Integer(ref reader, errors, name, 0, MaxJobs) };
                    break;
                case "rate":
                    Limit = Limit with { Rate = ReadRate(ref reader) };
                    break;
                default:
                    Limit = Limit with { IsClusterWide = FieldReading.Choice(ref reader, errors, name, Scopes) != 0 };
                    break;
            }
        }

        if (!errors.Any && Limit is { Concurrency: null, Rate: null })
            errors.Add("Must have concurrency, rate or both. To remove both, delete the limit.");
    }

    private RateLimit? ReadRate(scoped ref ValueReader reader)
    {
        if (
            reader.TryTakeNull() || !QueueSettingsRequest.RateNames.TryOpen(ref reader, errors, "rate", out ObjectMembers members)
        )
            return null;
        long? permits = null;
        long? perMs = null;
        long? burst = null;
        while (members.Next(ref reader, out string name))
        {
            if (name == "perMs")
                perMs = FieldReading.Duration(ref reader, errors, name, 1);
            else if (name == "permits")
                permits = FieldReading.Integer(ref reader, errors, name, 1, RateLimit.MaxPermits);
            else
                burst = FieldReading.Integer(ref reader, errors, name, 1, RateLimit.MaxPermits);
        }

        if (permits is { } permitCount && perMs is { } span)
            return new RateLimit(permitCount, span, burst ?? Math.Max(1, permitCount / 10));
        if (!errors.Any)
            errors.Add("rate", "Must have permits and perMs.");
        return null;
    }
}
