using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Access;

/// <summary>Tests the creation, rotation and revocation of secrets, in the first shard and in another one.</summary>
public sealed class AccessTokenTests : IDisposable
{
    private readonly Shard _first = new();
    private readonly Shard _other = new(new Replica(shard: 1));

    public void Dispose()
    {
        _first.Dispose();
        _other.Dispose();
    }

    [Fact]
    public void ARevokedTokenIsRejectedInEveryShardAlsoAfterReopening()
    {
        (ulong revoked, ulong kept) = (_first.CreateToken("revoked"), _first.CreateToken("kept"));
        AssertValid([revoked, kept]);
        Inform(Revoke("revoked"));
        ulong later = _first.CreateToken("later");
        AssertValid([kept, later], revoked);
        _first.Replica.Reopen();
        _other.Replica.Reopen();
        AssertValid([kept, later], revoked);
    }

    [Theory]
    [InlineData(CommandType.Enqueue)]
    [InlineData(CommandType.Lease)]
    public void ARevokedTokenGetsNoStoredResult(CommandType type)
    {
        (PlainCaller revoked, PlainCaller kept) = (new(_first.CreateToken("name")), new(_first.CreateToken("name")));
        _first.Enqueue("q", new PlainJob());
        byte[] body =
            type == CommandType.Lease ? Bodies.Lease(["q"], idempotency: (1, 1)) : Bodies.Enqueue("q", false, [new()], (1, 1));
        Assert.Equal(ResultCode.Ok, _first.RunAs(revoked, type, body));
        Revoke("name", SecretChoice.Older);
        Assert.Matches(@"^Unauthorized at \d+$", _first.Run(type, revoked.AddTo(body)));
        Assert.StartsWith("Ok replayed", _first.Run(type, kept.AddTo(body)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnOlderListOfValidTokensDoesNotUndoARevocation(bool reopens)
    {
        ulong[] ids = [_first.CreateToken("a"), _first.CreateToken("b"), _first.CreateToken("c")];
        byte[] older = Revoke("a");
        Inform(Revoke("b"));
        if (reopens)
            _other.Replica.Reopen();
        Inform(older);
        AssertValid([ids[2]], ids[0], ids[1]);
    }

    [Fact]
    public void EachRevocationSupersedesThePreviousListOfValidTokens()
    {
        (ulong a, ulong b) = (_first.CreateToken("a"), _first.CreateToken("b"));
        Inform(Revoke("a"));
        long pages = _other.Replica.Pages.AllocatedPages;
        Inform(Revoke("b"));
        _other.Replica.Reopen();
        AssertValid([], a, b);
        for (ulong through = 100; through < 400; through++)
            Inform(AccessBodies.Valid(through));
        Assert.Equal(pages, _other.Replica.Pages.AllocatedPages);
    }

    [Theory]
    [InlineData(SecretChoice.Older)]
    [InlineData(SecretChoice.Newer)]
    public void OneOfTwoSecretsIsDeletedOnlyOnce(SecretChoice choice)
    {
        (ulong older, ulong newer) = (_first.CreateToken("name"), _first.CreateToken("name"));
        Assert.Equal(ResultCode.WrongState, TryCreate("name"));
        _first.Replica.Reopen();
        Inform(Revoke("name", choice));
        Assert.Equal(ResultCode.WrongState, _first.RunAs(null, CommandType.DeleteToken, AccessBodies.Delete("name", choice)));
        (ulong kept, ulong revoked) = choice == SecretChoice.Older ? (newer, older) : (older, newer);
        AssertValid([kept], revoked);
    }

    [Fact]
    public void DeletingATokenRevokesBothSecretsAndItsNameDoesNotReviveThem()
    {
        (ulong older, ulong newer) = (_first.CreateToken("name"), _first.CreateToken("name"));
        Inform(Revoke("name"));
        Assert.Equal(ResultCode.TokenNotFound, _first.RunAs(null, CommandType.DeleteToken, AccessBodies.Delete("name")));
        AssertValid([_first.CreateToken("name")], older, newer);
    }

    [Fact]
    public void AnExpiredSecretMakesWayForANewOne()
    {
        ulong kept = _first.CreateToken("name");
        _first.CreateToken("name", expiresAtMs: _first.Now + 10);
        _first.Now += 9;
        Assert.Equal(ResultCode.WrongState, TryCreate("name"));
        _first.Now += 1;
        ulong added = _first.CreateToken("name");
        _first.Replica.Reopen();
        Assert.Equal([kept, added], _first.Store.AccessTokens.Tokens.Select(secret => secret.Id));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void TheNumberOfSecretsIsLimited()
    {
        Command Create(int i) =>
            new(
                CommandType.CreateToken,
                Incarnation.None,
                0,
                AccessBodies.Create(AccessBodies.Token($"t{i}", i == 0 ? 0 : null))
            );
        using var replica = new Replica(checkReads: false);
        replica.Apply(Entries.Build(1, 1_000, [.. Enumerable.Range(0, JobLimits.MaxSecrets + 1).Append(0).Select(Create)]));
        Assert.Equal([ResultCode.Ok, ResultCode.TokensFull, ResultCode.Ok], replica.Output.Codes[^3..]);
        Assert.Equal(JobLimits.MaxSecrets, replica.Store.AccessTokens.Tokens.Count);
        Inform(Command.Encode(replica.Store.ValidTokens.Write));
    }

    [Fact]
    public void ARestoredClusterKeepsItsTokensAndDoesNotReuseTheIdsOfLaterOnes()
    {
        (ulong kept, ulong revoked) = (_first.CreateToken("kept"), _first.CreateToken("revoked"));
        Revoke("revoked");
        _first.Run(CommandType.TokenUsed, AccessBodies.Used(kept));
        List<string> tokens = AccessText.TokensOf(_first.Store);
        Assert.Contains($"used {_first.Now}", Assert.Single(tokens), StringComparison.Ordinal);
        string salt = _first.Store.AccessTokens.Salt;
        Assert.NotEmpty(salt);
        // The other shard's checkpoint is newer, and covers a secret that was created and revoked in between.
        ulong lost = _first.Store.ValidTokens.Through + 1;
        Inform(AccessBodies.Valid(lost + 1, kept));

        foreach (Shard shard in new[] { _first, _other })
        {
            shard.Replica.Reopen();
            shard.BeginRestored();
        }

        Assert.Equal(tokens, AccessText.TokensOf(_first.Store));
        Assert.Equal(salt, _first.Store.AccessTokens.Salt);
        ulong added = _first.CreateToken("added");
        AssertValid([kept, added], revoked, lost);
        Inform(Revoke("kept"));
        AssertValid([added], kept);
    }

    private ResultCode TryCreate(string name) =>
        _first.RunAs(null, CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token(name)));

    /// <summary>Deletes secrets in the first shard, and returns the command that informs the other one.</summary>
    private byte[] Revoke(string name, SecretChoice choice = SecretChoice.All)
    {
        Assert.Equal(ResultCode.Ok, _first.RunAs(null, CommandType.DeleteToken, AccessBodies.Delete(name, choice)));
        return Command.Encode(_first.Store.ValidTokens.Write);
    }

    private void Inform(byte[] list) => Assert.Equal(ResultCode.Ok, _other.RunAs(null, CommandType.ValidTokens, list));

    private void AssertValid(ulong[] valid, params ulong[] revoked)
    {
        byte[] body = Bodies.Enqueue("q", false, [new PlainJob()]);
        foreach (Shard shard in new[] { _first, _other })
        {
            long jobs = shard.Store.JobCount;
            Assert.All(valid, id => Assert.Equal(ResultCode.Ok, shard.RunAs(new(id), CommandType.Enqueue, body)));
            Assert.All(revoked, id => Assert.Equal(ResultCode.Unauthorized, shard.RunAs(new(id), CommandType.Enqueue, body)));
            Assert.Equal(jobs + valid.Length, shard.Store.JobCount);
        }
    }
}
