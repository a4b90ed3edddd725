using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The newest <see cref="ValidTokensCommand"/> that a shard other than the first has received. A secret that is newer than that
/// list is valid, because a revocation is only confirmed once every shard has a list that covers it.
/// </summary>
internal sealed class Revocations(PageStore pages, int header, BlobStore blobs)
{
    // At most one record, which references a blob with the command's body.
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, sizeof(ulong));
    private HashSet<ulong> _valid = [];
    private ulong _through;

    public void Open()
    {
        if (_slab.NextAllocated(0) is not (not 0 and var slot))
            return;
        BlobRef blob = _slab.Read<BlobRef>(slot);
        byte[] body = new byte[blobs.Length(blob)];
        blobs.Read(blob, body);
        ValidTokensCommand? stored = ValidTokensCommand.Read(body);
        Invariant.That(stored is not null, "the stored list of valid tokens can be decoded");
        (_through, _valid) = (stored.Through, [.. stored.Ids]);
    }

    public bool Contains(ulong id) => id <= _through && !_valid.Contains(id);

    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (ValidTokensCommand.Read(body) is not { } command)
            return ResultCode.InvalidCommand;
        if (command.Through <= _through)
            return ResultCode.Ok;
        long slot = _slab.NextAllocated(0);
        if (slot == 0)
            slot = _slab.Allocate();
        else
            blobs.Free(_slab.Read<BlobRef>(slot));
        _slab.Write(slot, blobs.Write(body));
        (_through, _valid) = (command.Through, [.. command.Ids]);
        return ResultCode.Ok;
    }
}
