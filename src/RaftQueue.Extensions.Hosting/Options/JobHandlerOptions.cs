using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Configures a handler and the worker of its queue.</summary>
public class JobHandlerOptions : HostedWorkerOptions
{
    /// <summary>
    /// The <see cref="JobInfo.Type"/> values that the handler accepts. The default is the name of the payload type (see
    /// <see cref="JobTypeAttribute"/>) and of the derived types that it lists with <c>[JsonDerivedType]</c>. If the type has no
    /// name, like <c>string</c> or <c>JsonElement</c>, a queue's only handler accepts all types. A job without a type goes to the
    /// queue's only handler. If two handlers of a queue claim the same type, the host fails to start with an
    /// <see cref="InvalidOperationException"/>.
    /// </summary>
    public IReadOnlyList<string>? Types { get; set; }
}
