using RaftQueue.Consensus;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Fetches the missing pages of a checkpoint from one peer after another, for as long as any of them makes progress. Every page
/// is verified against its expected hash, and a peer that sends anything else is abandoned.
/// </summary>
internal sealed class PageFetch(NodeShared node, ITransferClient client, ShardTransfer transfer, CheckpointInstaller installer)
{
    private const int MaxRenewals = 8;
    private const int ReportEvery = 32;

    private readonly PageName[] _names = new PageName[TransferLimits.MaxNames];
    private int _responses;

    private enum PumpResult
    {
        Complete,
        Gone,
        Failed,
    }

    /// <summary>Returns true once a complete checkpoint has been fetched, or false if no peer has any more pages.</summary>
    public async Task<bool> RunAsync(Func<(LogIndex AtLeast, NodeId[] Sources)> wanted, CancellationToken stopping)
    {
        int failedAttempts = 0;
        for (int round = 0; ; round++)
        {
            (LogIndex _, NodeId[] sources) = wanted();
            if (failedAttempts >= sources.Length || installer.Outcome == CheckpointOutcome.DiskFull)
                return false;
            long before = installer.Progress.BytesFetched;
            if (await TryFetchFromAsync(sources[round % sources.Length], wanted, stopping).ConfigureAwait(false))
                return true;
            failedAttempts = installer.Progress.BytesFetched > before ? 0 : failedAttempts + 1;
        }
    }

    private async Task<bool> TryFetchFromAsync(
        NodeId from,
        Func<(LogIndex AtLeast, NodeId[] Sources)> wanted,
        CancellationToken stopping
    )
    {
        TransferOpening opening = await client.OpenAsync(from, transfer.Shard, wanted().AtLeast, stopping).ConfigureAwait(false);
        if (!opening.IsOpen)
        {
            node.Log.Info($"shard {transfer.Shard}: no checkpoint from node {from}: {opening.Outcome} {opening.Reason}");
            return false;
        }

        await using ITransferStream stream = opening.Stream;
        for (int renewals = 0; TrySetTarget(from, stream.Info.Span, wanted().AtLeast); renewals++)
        {
            PumpResult end = await PumpAsync(from, stream, stopping).ConfigureAwait(false);
            if (end == PumpResult.Failed)
                return false;
            // The leader's log may have been truncated past this checkpoint during the transfer. In that case, fetch a newer one.
            if (end == PumpResult.Complete && (installer.Info!.Index >= wanted().AtLeast || renewals >= MaxRenewals))
                return true;
            TransferOutcome reopened = await stream.ReopenAsync(wanted().AtLeast, stopping).ConfigureAwait(false);
            if (reopened != TransferOutcome.Opened)
                return false;
        }

        return false;
    }

    /// <summary>
    /// Makes the checkpoint that the peer currently offers the one to fetch, or returns false if it is unusable. Pages fetched
    /// for an earlier checkpoint are reused only if this checkpoint's page table lists them, so different checkpoints are never
    /// mixed.
    /// </summary>
    private bool TrySetTarget(NodeId from, ReadOnlySpan<byte> offered, LogIndex atLeast)
    {
        bool usable =
            CheckpointInfoCodec.Decode(offered) is { } checkpoint
            && checkpoint.Info.Shard == transfer.Shard
            && checkpoint.Info.Index >= atLeast
            && MembershipRecord.TryDecode(checkpoint.Info.Membership, out _);
        if (!usable)
        {
            node.Log.Warning($"shard {transfer.Shard}: node {from} offered an unusable checkpoint");
            return false;
        }

        OfferedCheckpoint target = CheckpointInfoCodec.Decode(offered)!.Value;
        installer.SetTarget(target.Info, target.RootHash, target.Pages);
        transfer.ReportProgress("comparing", from);
        node.Log.Info($"shard {transfer.Shard}: fetching node {from}'s checkpoint at {target.Info.Index}, {target.Pages} pages");
        return true;
    }

    /// <summary>Pipelines page requests until the checkpoint is complete, the peer no longer has it, or the peer fails.</summary>
    private async Task<PumpResult> PumpAsync(NodeId from, ITransferStream stream, CancellationToken stopping)
    {
        bool gone = false;
        while (true)
        {
            while (!gone && stream.Outstanding < TransferLimits.MaxOutstanding)
            {
                int count = installer.TakeWanted(_names);
                if (count == 0)
                    break;
                if (await stream.RequestAsync(_names.AsMemory(0, count), stopping).ConfigureAwait(false) is { } reason)
                    return Failed(from, reason);
            }

            if (stream.Outstanding == 0)
                break;
            TransferReadResult response = await stream.ReadAsync(stopping).ConfigureAwait(false);
            if (response.Broken is { } broken)
                return Failed(from, broken);
            gone |= response.IsGone;
            if (!gone && !TryStorePages(response))
                return Failed(from, "it sent a page that does not match the requested one");
            if (++_responses % ReportEvery == 0)
                transfer.ReportProgress(installer.IsComparing ? "comparing" : "fetching", from);
        }

        if (gone)
            return PumpResult.Gone;
        return installer.HasAll ? PumpResult.Complete : Failed(from, $"it does not have all pages ({installer.Outcome})");
    }

    private bool TryStorePages(TransferReadResult response)
    {
        ReadOnlySpan<byte> contents = response.Contents.Span;
        for (int i = 0; i < response.Names.Count; i++)
        {
            if (!response.Found[i])
                continue;
            int length = response.Names[i].ContentBytes;
            if (!installer.Accept(response.Names[i], contents[..length]))
                return false;
            contents = contents[length..];
        }

        return true;
    }

    private PumpResult Failed(NodeId from, string reason)
    {
        node.Log.Warning($"shard {transfer.Shard}: the checkpoint transfer from node {from} is incomplete: {reason}");
        return PumpResult.Failed;
    }
}
