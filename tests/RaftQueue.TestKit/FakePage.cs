using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>
/// A 4 KiB page of a simulated file (<see cref="FakeInode"/>). While it has unsynced changes, it holds both the content that
/// readers see and the older content on the simulated disk.
/// </summary>
internal sealed class FakePage
{
    private byte[]? _durable;
    private byte[]? _previous;
    private byte _dirty;
    private byte _ghost;
    private List<(int From, int To)>? _corruption;

    // The corrupted byte ranges of the page as stored on the simulated device. They are tracked separately from the corrupted
    // ranges that readers see, but only while the page has unsynced writes.
    private List<(int From, int To)>? _mediumCorruption;

    /// <summary>Gets the content that readers see. Callers must not modify it. Blank pages share one array of zeros.</summary>
    public byte[] Current { get; private set; } = PageArrays.Zeros;

    public bool IsDirty => _dirty != 0;

    /// <summary>Returns whether the medium holds these bytes as readers see them. Corruption is ignored.</summary>
    public bool IsDurable(int offset, int length)
    {
        int unsynced = _dirty | _ghost;
        for (int sector = offset / FakeInode.SectorBytes; sector * FakeInode.SectorBytes < offset + length; sector++)
        {
            if ((unsynced & (1 << sector)) != 0)
                return false;
        }

        return true;
    }

    /// <summary>
    /// Gets the page's content on the simulated storage device, which excludes unsynced writes. Callers must not modify it.
    /// </summary>
    public byte[] Medium => _durable ?? Current;

    /// <summary>
    /// Gets whether any sector has a write that has not reached the medium, because it was not synced yet or its sync failed.
    /// </summary>
    public bool DiffersFromMedium => _durable is not null;

    /// <summary>
    /// Gets whether the current content or the medium has corrupted bytes that have not been overwritten since.
    /// </summary>
    public bool IsCorrupted => _corruption is { Count: > 0 } || _mediumCorruption is { Count: > 0 };

    public void Write(int offset, ReadOnlySpan<byte> data)
    {
        if (_durable is null)
        {
            // This is the page's first write since it was synced, so keep the existing array as the durable content. Reads use a
            // new array, initialized with the bytes that this write does not cover.
            _durable = Current;
            Current = PageArrays.Rent();
            int end = offset + data.Length;
            _durable.AsSpan(0, offset).CopyTo(Current);
            _durable.AsSpan(end).CopyTo(Current.AsSpan(end));
            if (_corruption is not null)
                _mediumCorruption = [.. _corruption];
        }

        data.CopyTo(Current.AsSpan(offset));
        int to = offset + data.Length;
        _corruption?.RemoveAll(range => offset <= range.From && range.To <= to);
        for (int sector = offset / FakeInode.SectorBytes; sector * FakeInode.SectorBytes < offset + data.Length; sector++)
        {
            _dirty |= (byte)(1 << sector);
            _ghost &= (byte)~(1 << sector);
        }
    }

    public void Sync()
    {
        if (_durable is null)
            return;
        if (_ghost == 0)
        {
            PageArrays.Return(_previous);
            _previous = _durable;
            _durable = null;
            _mediumCorruption = null;
        }
        else
        {
            for (int sector = 0; sector < 8; sector++)
            {
                if ((_dirty & (1 << sector)) != 0)
                    Keep(sector, 0, FakeInode.SectorBytes);
            }
        }

        _dirty = 0;
    }

    public void FailSync()
    {
        _ghost |= _dirty;
        _dirty = 0;
    }

    /// <summary>
    /// Simulates a power loss. Half of the time the whole page is kept or lost. Otherwise each sector is independently kept, lost
    /// or torn.
    /// </summary>
    public void LosePower(SplitMix64 random)
    {
        if (_durable is null)
            return;
        long page = random.NextBelow(4);
        for (int sector = 0; sector < 8; sector++)
        {
            if ((_dirty & (1 << sector)) == 0)
                continue;
            long fate = page < 2 ? page : random.NextBelow(5) / 2;
            if (fate == 0)
                Keep(sector, 0, FakeInode.SectorBytes);
            if (fate == 2)
                Keep(sector, 0, (int)random.NextBelow(FakeInode.SectorBytes));
        }

        PageArrays.Return(Current);
        Current = _durable;
        _durable = null;
        _dirty = 0;
        _ghost = 0;
        // Either version of each sector may have survived, so keep the corrupted ranges of both.
        if (_mediumCorruption is { } onMedium)
            (_corruption, _mediumCorruption) = ([.. onMedium, .. _corruption ?? []], null);
    }

    public void Corrupt(int offset, ReadOnlySpan<byte> data)
    {
        RecordCorruption(offset, data);
        Current = PageArrays.EnsureWritable(Current);
        data.CopyTo(Current.AsSpan(offset));
        if (_durable is not null)
            data.CopyTo(Durable().AsSpan(offset));
    }

    /// <summary>
    /// Simulates a lost write: reverts a byte range to the content that it had before the last sync of this page, or to zeros if
    /// the page was never synced.
    /// </summary>
    public void MakeStale(int offset, int length) =>
        Corrupt(offset, _previous is null ? new byte[length] : _previous.AsSpan(offset, length).ToArray());

    public void FlipBit(int offset, int bit)
    {
        Current = PageArrays.EnsureWritable(Current);
        Current[offset] ^= (byte)(1 << bit);
        if (_durable is not null)
            Durable()[offset] ^= (byte)(1 << bit);
        RecordCorruption(offset, offset + 1);
    }

    public void Release()
    {
        PageArrays.Return(Current);
        PageArrays.Return(_durable);
        PageArrays.Return(_previous);
        Current = PageArrays.Zeros;
        _durable = _previous = null;
        _corruption = _mediumCorruption = null;
    }

    /// <summary>Records a range as corrupted, excluding the prefix that the new bytes leave unchanged.</summary>
    private void RecordCorruption(int offset, ReadOnlySpan<byte> data)
    {
        int same = Math.Min(
            data.CommonPrefixLength(Current.AsSpan(offset)),
            _durable is null ? int.MaxValue : data.CommonPrefixLength(_durable.AsSpan(offset))
        );
        if (same < data.Length)
            RecordCorruption(offset + same, offset + data.Length);
    }

    private void RecordCorruption(int from, int to)
    {
        (_corruption ??= []).Add((from, to));
        if (_durable is not null)
            (_mediumCorruption ??= []).Add((from, to));
    }

    /// <summary>
    /// Returns a writable array with the page's content on the simulated storage device, which excludes unsynced writes.
    /// </summary>
    private byte[] Durable() => _durable = PageArrays.EnsureWritable(_durable!);

    private void Keep(int sector, int from, int to)
    {
        int start = sector * FakeInode.SectorBytes;
        Current.AsSpan(start + from, to - from).CopyTo(Durable().AsSpan(start + from));
    }
}
