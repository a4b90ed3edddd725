namespace RaftQueue.Sweep;

/// <summary>The time that some items took, in microseconds.</summary>
internal readonly record struct Cost(double Items, double NodesUs, double ClientUs, double WallUs)
{
    public double CpuUs => NodesUs + ClientUs;

    public Cost PerItem => new(1, NodesUs / Items, ClientUs / Items, WallUs / Items);

    public Cost Minus(Cost other) =>
        new(Items - other.Items, NodesUs - other.NodesUs, ClientUs - other.ClientUs, WallUs - other.WallUs);
}
