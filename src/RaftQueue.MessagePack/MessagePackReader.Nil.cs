namespace RaftQueue.MessagePack;

/// <summary>Reads optional values, for which nil means "not set".</summary>
public ref partial struct MessagePackReader
{
    /// <summary>Reads a signed integer, or null for nil.</summary>
    public bool TryReadInt64OrNil(out long? value)
    {
        value = null;
        if (TryReadNil())
            return true;
        if (!TryReadInt64(out long read))
            return false;
        value = read;
        return true;
    }

    /// <summary>Reads an unsigned integer, or null for nil.</summary>
    public bool TryReadUInt64OrNil(out ulong? value)
    {
        value = null;
        if (TryReadNil())
            return true;
        if (!TryReadUInt64(out ulong read))
            return false;
        value = read;
        return true;
    }

    /// <summary>Reads a Boolean, or null for nil.</summary>
    public bool TryReadBoolOrNil(out bool? value)
    {
        value = null;
        if (TryReadNil())
            return true;
        if (!TryReadBool(out bool read))
            return false;
        value = read;
        return true;
    }

    /// <summary>Reads a string, or an empty span for nil.</summary>
    public bool TryReadStringOrNil(out ReadOnlySpan<byte> utf8)
    {
        utf8 = default;
        return TryReadNil() || TryReadString(out utf8);
    }

    /// <summary>Reads a binary value, or an empty span for nil.</summary>
    public bool TryReadBinaryOrNil(out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        return TryReadNil() || TryReadBinary(out bytes);
    }
}
