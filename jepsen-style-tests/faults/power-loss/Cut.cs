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
    /// <summary>Whether flushes are counted only once the node begins its next log segment.</summary>
    public bool AwaitsSegment { get; private init; }

    /// <summary>Generates a cut during the first start, followed by rounds that contain every other moment once.</summary>
    public static IReadOnlyList<Cut> Draw(int seed, int nodes, int count)
    {
        Moment[] round =
        [
            .. Enum.GetValues<Moment>()
                .Where(moment => moment != Moment.FirstStart && (nodes > 1 || moment != Moment.ReplacedNode)),
        ];
        Gen<Cut[]> cuts = Gen.Shuffle<Moment>(round)
            .ArrayOf(count)
            .Select(rounds => rounds.SelectMany(moments => moments).Prepend(Moment.FirstStart).Take(count))
            .SelectMany(moments => Gen.CollectToArray(moments, moment => At(moment, nodes)));
        return cuts.Sample(1, new Rnd((ulong)seed), 1).Single();
    }

    public override string ToString() =>
        $"{Moment}, flush {Flush} of node {Node}{(AwaitsSegment ? " in its next segment" : "")}, "
        + $"keeping {KeepPercent}% of the unflushed {(Tears ? "sectors" : "writes")}";

    // Only the last node is ever replaced, because emptying a second node before the first votes again would lose the majority.
    private static Gen<Cut> At(Moment moment, int nodes) =>
        from node in Gen.Choose(moment == Moment.ReplacedNode ? nodes : 1, nodes)
        from awaitsSegment in AwaitsSegmentAt(moment)
        from flush in FlushAt(moment)
        from loss in Gen.Elements<(int KeepPercent, bool Tears)>((0, false), (50, false), (50, true), (95, true))
        select new Cut(moment, node, flush, loss.KeepPercent, loss.Tears) { AwaitsSegment = awaitsSegment };

    // An empty node fills a segment with zeros before it joins the cluster. That takes many flushes, which are all alike.
    private static Gen<bool> AwaitsSegmentAt(Moment moment) =>
        moment is Moment.FirstStart or Moment.ReplacedNode
            ? Gen.Elements(false, true, true)
            : Gen.Constant(moment == Moment.NewSegment);

    private static Gen<int> FlushAt(Moment moment) =>
        moment switch
        {
            Moment.FirstStart or Moment.ReplacedNode => Gen.OneOf(Gen.Choose(1, 25), Gen.Choose(1, 100)),
            Moment.Crash or Moment.Recovery => Gen.OneOf(Gen.Choose(1, 15), Gen.Choose(1, 50)),
            Moment.Checkpoint => Gen.Choose(1, 25),
            Moment.NewSegment => Gen.Choose(1, 5),
            _ => Gen.Choose(0, 5),
        };
}
