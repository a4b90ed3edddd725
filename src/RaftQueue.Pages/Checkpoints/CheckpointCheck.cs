using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>Verifies a checkpoint file without changing it, for <c>raftqueue check</c>.</summary>
public static class CheckpointCheck
{
    /// <summary>
    /// Reads every superblock, table node and page that either checkpoint references, and reports all corruption. The node that
    /// owns the file must be stopped. <paramref name="progress"/> receives occasional status lines, and <paramref name="isRoot"/>
    /// validates each checkpoint's root page.
    /// </summary>
    public static CheckpointCheckReport Check(IDisk disk, string path, Action<string> progress, RootPageCheck? isRoot = null)
    {
        var report = new CheckpointCheckReport();
        if (!disk.FileExists(path))
        {
            progress($"{path}: no checkpoint file");
            return report;
        }

        using IDiskFile file = disk.Open(path, create: false);
        report.FileBytes = file.Length;
        report.WasFetching = disk.FileExists(CheckpointFile.FetchingPath(path));
        var used = new SlotMap();
        List<(Superblock Superblock, int Place)> superblocks = Superblock.ReadAll(file, report.Add);
        if (superblocks is [var first, var second] && first.Superblock.Sequence == second.Superblock.Sequence)
        {
            report.Add(new CheckpointCorruption(null, null, "both superblocks have the same sequence number"));
        }

        foreach ((Superblock superblock, _) in superblocks)
        {
            progress($"{path}: checkpoint at index {superblock.Info.Index}, {superblock.Pages} pages");
            report.Checkpoints.Add(superblock.Info);
            (TableNode? root, SlotMap map) = TableReader.Read(file, superblock, report.Add);
            used.AddAll(map);
            if (root is null)
                continue;
            CheckPages(file, superblock, root, report, progress);
            if (isRoot is not null)
                CheckRoot(file, superblock, root, report, isRoot);
        }

        report.UsedSlots = used.Count();
        report.FreeSlots = Math.Max(0, (file.Length / PageStore.PageSize) - Superblock.SlotCount - report.UsedSlots);
        progress($"{path}: {report.PagesRead} pages read, {report.CorruptionCount} corrupt");
        return report;
    }

    private static void CheckRoot(
        IDiskFile file,
        Superblock superblock,
        TableNode root,
        CheckpointCheckReport report,
        RootPageCheck isRoot
    )
    {
        byte[] page = new byte[PageStore.PageSize];
        TableNode? leaf = root.Child(0)?.Child(0);
        bool exists = leaf is not null && !leaf[(int)PageNumber.Root.Value].IsEmpty;
        // A corrupt root page has already been reported by CheckPages.
        if (exists && PageRun.Read(file, leaf!, (int)PageNumber.Root.Value, page) == 0)
            return;
        if (exists && isRoot(page, superblock.Info))
            return;
        report.Add(
            new CheckpointCorruption(superblock.Info.Index.Value, PageNumber.Root, "the state does not match the superblock")
        );
    }

    private static void CheckPages(
        IDiskFile file,
        Superblock superblock,
        TableNode root,
        CheckpointCheckReport report,
        Action<string> progress
    )
    {
        byte[] buffer = PageRun.NewBuffer();
        foreach ((TableNode leaf, uint firstPage) in root.Leaves())
        {
            foreach ((int intact, int? corrupt) in PageRun.ReadAll(file, leaf, buffer))
            {
                report.PagesRead += intact;
                if (corrupt is not { } index)
                    continue;
                report.PagesRead++;
                report.Add(CheckpointCorruption.ForPage(superblock.Info.Index.Value, firstPage + (uint)index, leaf[index]));
            }

            if (firstPage % (1 << 16) == 0 && firstPage > 0)
                progress($"page {firstPage}");
        }
    }
}
