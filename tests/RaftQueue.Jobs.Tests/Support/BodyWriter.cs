using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

public delegate void BodyWriter(in MessagePackWriter writer);
