namespace RaftQueue.MessagePack;

/// <summary>The type of a MessagePack value, regardless of its encoded size.</summary>
public enum MessagePackType
{
    /// <summary>The end of the input.</summary>
    End,
    Nil,
    Bool,
    Integer,
    Float,
    String,
    Binary,
    Array,
    Map,
    Extension,

    /// <summary>0xc1, which the format never uses.</summary>
    Invalid,
}
