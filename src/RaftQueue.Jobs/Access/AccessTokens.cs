using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>The secrets of the access tokens, which only the first shard stores. They are also kept in memory.</summary>
internal sealed class AccessTokens(ShardState state, int header, BlobStore blobs)
{
    private const int MaxSecretsPerName = 2;
    private const int SaltBytes = 16;

    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, Record.StoredBytes);
    private readonly SortedList<ulong, (AccessToken Token, long Slot)> _byId = [];
    private volatile AccessTokenSet _published = new([], "");

    /// <summary>The current tokens. Thread-safe.</summary>
    public AccessTokenSet Published => _published;

    /// <summary>The command that informs the other shards of all revocations so far.</summary>
    public ValidTokensCommand Valid => new(state.Root.LastSequence, [.. _byId.Keys]);

    public void Open()
    {
        for (long slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            BlobRef blob = _slab.Read<Record>(slot).Token;
            byte[] encoded = new byte[blobs.Length(blob)];
            blobs.Read(blob, encoded);
            var reader = new MessagePackReader(encoded);
            AccessToken? token = AccessToken.Read(ref reader);
            Invariant.That(token is not null, "a stored token can be decoded");
            _byId.Add(token.Id, (token, slot));
        }

        Publish();
    }

    /// <summary>Replaces <see cref="Published"/>. The salt is a hash of the shard's secret seed.</summary>
    public void Publish()
    {
        ulong seed = state.Root.HashSeed;
        string salt = seed == 0 ? "" : Convert.ToHexStringLower(SHA256.HashData(BitConverter.GetBytes(seed)), 0, SaltBytes);
        _published = new AccessTokenSet([.. _byId.Values.Select(static stored => stored.Token)], salt);
    }

    public bool Contains(ulong id) => _byId.ContainsKey(id);

    public ResultCode Create(ReadOnlySpan<byte> body)
    {
        if (!CreateTokenCommand.TryRead(body, out AccessToken? token))
            return ResultCode.InvalidCommand;
        List<AccessToken> existing = Named(token.Name);
        List<AccessToken> expired = existing.FindAll(secret => secret.ExpiresAtMs <= state.Entry.Now);
        if (existing.Count - expired.Count >= MaxSecretsPerName)
            return ResultCode.WrongState;
        if (_byId.Count - expired.Count >= JobLimits.MaxSecrets)
            return ResultCode.TokensFull;
        expired.ForEach(Remove);
        token = token with { Id = ++state.Root.LastSequence, CreatedAtMs = state.Entry.Now };
        using var encoded = new PooledBuffer();
        token.Write(new MessagePackWriter(encoded));
        long slot = _slab.Allocate();
        _slab.Write(slot, new Record { Token = blobs.Write(encoded.WrittenSpan) });
        _byId.Add(token.Id, (token, slot));
        Publish();
        if (state.Entry.NeedsResult)
            state.Entry.Reply.Write(encoded.WrittenSpan);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Deletes secrets. Choosing the older or newer one requires two, so that a repeated request cannot delete the remaining one.
    /// </summary>
    public ResultCode Delete(ReadOnlySpan<byte> body)
    {
        if (!DeleteTokenCommand.TryRead(body, out DeleteTokenCommand command))
            return ResultCode.InvalidCommand;
        List<AccessToken> secrets = Named(Encoding.ASCII.GetString(command.Name));
        if (secrets.Count == 0)
            return ResultCode.TokenNotFound;
        if (command.Choice == SecretChoice.All)
            secrets.ForEach(Remove);
        else if (secrets.Count == MaxSecretsPerName)
            Remove(secrets[command.Choice == SecretChoice.Older ? 0 : 1]);
        else
            return ResultCode.WrongState;
        state.Root.LastSequence++; // makes the next list of valid ids newer than every earlier one
        Publish();
        return ResultCode.Ok;
    }

    /// <summary>Deletes every secret without informing the other shards. No request may be in flight.</summary>
    public void Clear()
    {
        foreach (AccessToken token in _published.Tokens)
            Remove(token);
        Publish();
    }

    public ResultCode MarkUsed(ReadOnlySpan<byte> body)
    {
        if (!TokenUsedCommand.TryRead(body, out ulong id))
            return ResultCode.InvalidCommand;
        if (!_byId.TryGetValue(id, out (AccessToken Token, long Slot) stored))
            return ResultCode.TokenNotFound;
        _slab.Write(stored.Slot, _slab.Read<Record>(stored.Slot) with { LastUsedAtMs = state.Entry.Now });
        return ResultCode.Ok;
    }

    /// <summary>Writes each <see cref="AccessToken"/> and the Unix ms of its last use, or 0, ordered by id.</summary>
    public void Write(in MessagePackWriter writer)
    {
        foreach ((AccessToken token, long slot) in _byId.Values)
        {
            token.Write(writer);
            writer.WriteInt64(_slab.Read<Record>(slot).LastUsedAtMs);
        }
    }

    private List<AccessToken> Named(string name) =>
        [.. _byId.Values.Select(static stored => stored.Token).Where(token => token.Name == name)];

    private void Remove(AccessToken token)
    {
        long slot = _byId[token.Id].Slot;
        _byId.Remove(token.Id);
        blobs.Free(_slab.Read<Record>(slot).Token);
        _slab.Free(slot);
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private struct Record
    {
        public const int StoredBytes = 16;

        public BlobRef Token;
        public long LastUsedAtMs;
    }
}
