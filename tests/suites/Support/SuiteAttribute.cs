using Xunit.Sdk;

// Suites measure throughput, change the machine's network, and build in the source tree.
[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace RaftQueue.Suites.Support;

/// <summary>Adds the traits <c>Category=Suite</c>, <c>Suite=NAME</c>, and <c>Tier</c> for each tier that runs the test.</summary>
[TraitDiscoverer("RaftQueue.Suites.Support.SuiteAttribute+Discoverer", "RaftQueue.Suites")]
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SuiteAttribute(string name, Tier tier) : Attribute, ITraitAttribute
{
    public string Name => name;

    public Tier Tier => tier;

    /// <summary>For a short form, the last tier that does not have its long form.</summary>
    public Tier LastTier { get; init; } = Tier.Weekly;

    public Lane Lane { get; init; }

    public sealed class Discoverer : ITraitDiscoverer
    {
        public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute)
        {
            yield return new("Category", "Suite");
            yield return new("Suite", traitAttribute.GetNamedArgument<string>(nameof(Name)));
            Tier last = traitAttribute.GetNamedArgument<Tier>(nameof(LastTier));
            for (Tier each = traitAttribute.GetNamedArgument<Tier>(nameof(Tier)); each <= last; each++)
                yield return new("Tier", each.ToString().ToLowerInvariant());
        }
    }
}
