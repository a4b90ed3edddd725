using System.Security.Cryptography.X509Certificates;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Where the servers are and how patient the client is.</summary>
public sealed record RaftQueueClientOptions
{
    /// <summary>The nodes' HTTP addresses; any of them serves any request.</summary>
    public required IReadOnlyList<Uri> Servers { get; init; }

    /// <summary>What the nodes have as <c>AdminToken</c>, if they have one. It goes to <see cref="Servers"/> alone.</summary>
    public string? Token { get; init; }

    /// <summary>
    /// For https: who may have signed the nodes' certificates, instead of those whom this machine trusts. Has no effect on a <see cref="Handler"/> of your own.
    /// </summary>
    public X509Certificate2Collection? CertificateAuthorities { get; init; }

    /// <summary>
    /// How objects become payloads and payloads objects. Absent means camelCase, as in web APIs, and that a payload without what the constructor
    /// requires is an error.
    /// </summary>
    public JsonSerializerOptions? Json { get; init; }

    /// <summary>
    /// What the jobs that this client enqueues are from, such as <c>billing 3.2</c>: it is shown with each of them, and takes as many bytes of each.
    /// </summary>
    public string? Source { get; init; }

    /// <summary>How long one try may take, beyond the time that the request asks the server to wait.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long an enqueue, or another call that somebody waits for, repeats what failed before it gives up. The default suits a web request: it
    /// outlasts the choice of a new leader. It cuts no try short, <see cref="RequestTimeout"/> does, and after a server that is silent another one is
    /// asked in any case.
    /// </summary>
    public TimeSpan RetryFor { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The same for what workers ask, leasing and finishing jobs. The default outlasts the restart of a node.</summary>
    public TimeSpan WorkerRetryFor { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The pause after the first failed round over the servers; it doubles from round to round.</summary>
    public TimeSpan RetryBase { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest pause between two tries, unless the server asks for more.</summary>
    public TimeSpan RetryMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The transport; absent means connections of the client's own, straight to the servers. A given one is not disposed.
    /// </summary>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>
    /// Told when a call goes on without a successful answer: a second after all servers have failed, with what the last one met, or after
    /// three seconds of silence, with null. Must not throw.
    /// </summary>
    internal Action<RaftQueueException?>? OnNoAnswer { get; init; }

    /// <summary>Told when such a call has succeeded after all. Must not throw.</summary>
    internal Action? OnAnswerAtLast { get; init; }

    /// <summary>
    /// How long calls wait for the shared request before theirs. That request may hang on a dead connection until its timeout,
    /// and leases must not expire behind it.
    /// </summary>
    internal TimeSpan MaxBatchWait { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Goes around each enqueue; the function sends the jobs that the context then has.</summary>
    internal Func<EnqueueContext, Func<Task>, Task>? AroundEnqueues { get; init; }
}
