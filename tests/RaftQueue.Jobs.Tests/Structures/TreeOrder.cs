using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.Tests.Structures;

/// <summary>A straightforward implementation of the entry order, for the reference models.</summary>
internal sealed class TreeOrder : IComparer<TreeEntry>
{
    public static readonly TreeOrder Instance = new();

    public static int Compare(TreeEntry left, TreeEntry right) =>
        (left.Major, left.Minor, left.Value).CompareTo((right.Major, right.Minor, right.Value));

    int IComparer<TreeEntry>.Compare(TreeEntry left, TreeEntry right) => Compare(left, right);
}
