using FsCheck;
using FsCheck.Fluent;

namespace RaftQueue.PowerLoss;

/// <summary>One power failure of all nodes.</summary>
/// <param name="Moment">What the cluster is doing.</param>
/// <param name="Node">The node whose disk triggers the cut.</param>
/// <param name="Flush">The flush that never completes, counted from 1 at the start of the moment; 0 cuts immediately.</param>
/// <param name="KeepPercent">The probability that an unflushed write survives.</param>
/// <param name="Tears">Whether each sector of a write survives independently.</param>
internal sealed record Cut(Moment Moment, int Node, int Flush, int KeepPercent, bool Tears)
{
    /// <summary>Generates a cut during the first start, followed by rounds of the later moments in random order.</summary>
    public static IReadOnlyList<Cut> Draw(int seed, int nodes, int count)
    {
        Gen<Moment> first = Gen.Elements(Moment.FirstStart, Moment.Bootstrap);
        List<Gen<Moment>> round =
        [
            Gen.Constant(Moment.Load),
            Gen.Elements(Moment.Checkpoint, Moment.Superblock),
            Gen.Constant(Moment.NewSegment),
            Gen.Constant(Moment.Crash),
            Gen.Constant(Moment.Recovery),
        ];
        if (nodes > 1)
            round.Add(Gen.Elements(Moment.ReplacedNode, Moment.Transfer, Moment.Transfer));
        Gen<Cut[]> cuts = Gen.Shuffle<Gen<Moment>>([.. round])
            .ArrayOf(count)
            .Select(rounds => rounds.SelectMany(moments => moments).Prepend(first).Take(count))
            .SelectMany(moments => Gen.CollectToArray(moments, choice => choice.SelectMany(moment => At(moment, nodes))));
        return cuts.Sample(1, new Rnd((ulong)seed), 1).Single();
    }

    public override string ToString() =>
        $"{Moment}, flush {Flush} of node {Node}, keeping {KeepPercent}% of the unflushed {(Tears ? "sectors" : "writes")}";

    // Only the last node is ever replaced, because emptying a second node before the first votes again would lose the majority.
    private static Gen<Cut> At(Moment moment, int nodes) =>
        from node in Gen.Choose(moment is Moment.ReplacedNode or Moment.Transfer ? nodes : 1, nodes)
        from flush in FlushAt(moment)
        from loss in Gen.Elements<(int KeepPercent, bool Tears)>((0, false), (50, false), (50, true), (95, true))
        select new Cut(moment, node, flush, loss.KeepPercent, loss.Tears);

    private static Gen<int> FlushAt(Moment moment) =>
        moment switch
        {
            Moment.FirstStart or Moment.ReplacedNode => Gen.OneOf(Gen.Choose(1, 25), Gen.Choose(1, 100)),
            Moment.Crash or Moment.Recovery => Gen.OneOf(Gen.Choose(1, 15), Gen.Choose(1, 50)),
            Moment.Bootstrap or Moment.Checkpoint or Moment.Transfer => Gen.Choose(1, 25),
            Moment.Superblock => Gen.OneOf(Gen.Constant(1), Gen.Choose(2, 10)),
            Moment.NewSegment => Gen.Choose(1, 5),
            _ => Gen.Choose(0, 5),
        };
}
