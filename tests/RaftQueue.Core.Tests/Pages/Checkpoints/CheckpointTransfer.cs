using RaftQueue.Primitives;

namespace RaftQueue.Pages.Tests;

/// <summary>Copies the pages that a checkpoint installer requests from a checkpoint reader.</summary>
internal static class CheckpointTransfer
{
    /// <summary>Performs one request and its response. Returns false if the installer requested nothing.</summary>
    public static bool Step(CheckpointReader from, CheckpointInstaller to, int batch = 15)
    {
        PageName[] names = new PageName[batch];
        int count = to.TakeWanted(names);
        byte[] contents = new byte[count * PageStore.PageSize];
        bool[] found = new bool[count];
        int written = from.Read(names.AsSpan(0, count), found, contents);
        int at = 0;
        for (int i = 0; i < count; i++)
        {
            if (!found[i])
                continue;
            Assert.True(to.Accept(names[i], contents.AsSpan(at, names[i].ContentBytes)), $"{names[i]} must be accepted");
            at += names[i].ContentBytes;
        }

        Assert.Equal(written, at);
        return count > 0;
    }

    public static void SetTargetFrom(this CheckpointInstaller to, CheckpointReader from) =>
        to.SetTarget(from.Info, from.RootHash, from.Pages);

    public static void Verify(this CheckpointInstaller to)
    {
        while (to.VerifyNext()) { }
    }

    public static void FetchAll(CheckpointReader from, CheckpointInstaller to)
    {
        while (Step(from, to)) { }
    }

    public static CheckpointOutcome Assemble(this CheckpointInstaller to)
    {
        while (to.AssembleNext()) { }

        return to.Outcome;
    }

    /// <summary>Runs a complete installation, including the commit.</summary>
    public static InstallProgress Run(CheckpointWorld from, CheckpointWorld to, bool verifyOwn = false)
    {
        using CheckpointReader reader = from.File.OpenReader()!;
        using CheckpointInstaller installer = to.File.BeginInstall(verifyOwn);
        installer.Verify();
        installer.SetTargetFrom(reader);
        FetchAll(reader, installer);
        Assert.True(installer.HasAll);
        Assert.Equal(CheckpointOutcome.Ready, installer.Assemble());
        installer.Commit();
        return installer.Progress;
    }
}
