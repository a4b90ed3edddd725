using RaftQueue.JobService;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The body of an ack, nack, extend, release or reschedule request. A malformed item (a wrong type or an unknown field) rejects
/// the entire request. An invalid value rejects only its own token, so that the other jobs can still finish.
/// </summary>
/// <param name="verb">The operation on the leases.</param>
/// <param name="shards">The number of shards in the cluster.</param>
/// <param name="key">The request's idempotency key.</param>
public sealed class LeaseVerbRequest(
    RequestLimits limits,
    RequestScratch scratch,
    LeaseVerb verb,
    int shards,
    IdempotencyKey? key
) : BodyRequest, IDisposable
{
    private static readonly Dictionary<LeaseVerb, Fields> Names = LeaseVerbItemParser.Verbs.ToDictionary(
        verb => verb,
        verb => new Fields($"{verb.ToString().ToLowerInvariant()}s")
    );

    private readonly RequestErrors _errors = scratch.Errors;
    private readonly LeaseVerbItemParser _parser = new(limits, scratch, verb, shards);
    private readonly List<LeaseVerbItem> _items = [];

    /// <summary>
    /// The operations that take a lease token. The body's list is named after the operation, such as <c>acks</c> for
    /// <see cref="LeaseVerb.Ack"/>.
    /// </summary>
    public static IReadOnlyCollection<LeaseVerb> Verbs => LeaseVerbItemParser.Verbs;

    public IReadOnlyList<LeaseVerbItem> Items => _items;

    /// <summary>The concatenated texts of all tokens. Each <see cref="LeaseVerbItem"/> holds the range of its token.</summary>
    public PooledBuffer Texts { get; } = new(1024);

    /// <summary>The tokens to submit to their shards, in the order of <see cref="Items"/>.</summary>
    public LeaseVerbBatch Batch { get; } = new(verb, shards, key, scratch.Body.Length);

    public override TextExemptions TextExemptions => new("/*/*");

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names[verb].TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string list))
            ReadList(ref reader, list, min: 1);
        if (members.Count == 0)
            _errors.Add($"{Names[verb]}", "This field is required.");
    }

    /// <summary>
    /// Reads an array of token items without its enclosing object. Also used for the <c>finish</c> member of a lease request.
    /// </summary>
    public void ReadList(scoped ref ValueReader reader, string name, int min)
    {
        if (!ArrayItems.TryOpen(ref reader, _errors, name, min, limits.Tokens, out ArrayItems items))
            return;
        while (items.Next(ref reader))
            ReadItem(ref reader);
    }

    public void Dispose()
    {
        Texts.Dispose();
        _parser.Dispose();
        Batch.Dispose();
    }

    private void ReadItem(scoped ref ValueReader reader)
    {
        var draft = new LeaseVerbItemParser.Draft();
        if (!_parser.Read(ref reader, ref draft))
            return;
        _items.Add(new LeaseVerbItem(Texts.Length, draft.Token.Length, draft.Rejection));
        Texts.Write(draft.Token);
        if (draft.Rejection is null)
            Batch.Add(draft.Token, draft.Update);
        else
            Batch.Skip();
    }
}
