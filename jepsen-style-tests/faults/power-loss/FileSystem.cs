namespace RaftQueue.PowerLoss;

/// <summary>How a disk is formatted and mounted.</summary>
/// <param name="Type">The name that mkfs and mount use.</param>
/// <param name="FormatOptions">The options of mkfs.</param>
/// <param name="MountOptions">The options of mount.</param>
/// <param name="SectorBytes">
/// The unit that the disk writes atomically. The superblocks of ext4 and btrfs have one checksum for more than 512 bytes, so
/// smaller sectors would test those file systems' repair tools.
/// </param>
internal sealed record FileSystem(string Type, string FormatOptions, string MountOptions, int SectorBytes)
{
    public static FileSystem Ext4 { get; } = new("ext4", "-qF -b 4096 -E nodiscard,lazy_journal_init=1", "noinit_itable", 4096);

    public static FileSystem WithoutFlushes { get; } = Ext4 with { MountOptions = $"{Ext4.MountOptions},barrier=0" };

    public static IReadOnlyList<FileSystem> All { get; } =
    [Ext4, new("xfs", "-qfK -s size=512", "defaults", 512), new("btrfs", "-qfK", "nodiscard", 4096)];
}
