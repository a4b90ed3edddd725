namespace RaftQueue.Server.Contracts;

/// <summary>The type of a value in a JSON or MessagePack request body.</summary>
public enum ValueKind
{
    Null,
    Bool,

    /// <summary>Any number, not necessarily an integer.</summary>
    Number,
    String,

    /// <summary>Bytes; MessagePack only.</summary>
    Binary,
    Array,
    Object,

    /// <summary>A MessagePack value without a counterpart in JSON.</summary>
    Other,
}
