using Microsoft.AspNetCore.Connections;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Hosting;

public sealed class OpenConnectionsTests
{
    private const int MaxConnections = 1_000;
    private readonly Clock _clock = new();
    private readonly OpenConnections _connections;
    private readonly List<(Context Context, OpenConnection Connection)> _opened = [];

    public OpenConnectionsTests() => _connections = new OpenConnections(MaxConnections, _clock);

    [Fact]
    public async Task AClosedConnectionIsRemoved()
    {
        var end = new TaskCompletionSource();
        Task served = _connections.ServeAsync(new DefaultConnectionContext(), _ => end.Task);
        Assert.Equal(1, _connections.Count);
        end.SetException(new IOException());
        await Assert.ThrowsAsync<IOException>(() => served);
        Assert.Equal(0, _connections.Count);
    }

    [Fact]
    public void TheLongestIdleConnectionIsEvicted()
    {
        Open(MaxConnections);
        for (int i = 0; i < MaxConnections; i++)
            _opened[i].Connection.Begin();
        Wait();
        _opened[5].Connection.End(_clock.MonotonicMicroseconds);
        Wait();
        _opened[3].Connection.End(_clock.MonotonicMicroseconds);
        Wait();
        Open(1);
        Assert.Equal([5], Closed());
        Assert.False(_opened[^1].Connection.IsExtra);
        Open(1);
        Assert.Equal([3, 5], Closed());
        Assert.Equal(MaxConnections, _connections.Count);
    }

    [Fact]
    public void IfNoneIsIdleExtraConnectionsAreAcceptedButCannotStartWork()
    {
        Open(MaxConnections);
        foreach ((_, OpenConnection connection) in _opened)
            connection.Begin();
        Open(OpenConnections.Extra);
        Assert.False(_connections.TryAdd(new OpenConnection(new Context(), _clock.MonotonicMicroseconds)));
        OpenConnection extra = _opened[^1].Connection;
        Assert.False(_connections.MayBeginWork(extra));
        Assert.True(_connections.MayBeginWork(_opened[0].Connection));
        Assert.Empty(Closed());

        // A connection accepted beyond the limit is evicted in favor of a new one once it is idle.
        extra.Begin();
        Wait();
        Open(1);
        Assert.Equal([MaxConnections], Closed());
        Assert.False(_connections.MayBeginWork(extra));

        // A connection that was accepted beyond the connection limit may start work only after a connection within the limit has
        // become idle and been evicted.
        _opened[7].Connection.End(_clock.MonotonicMicroseconds);
        Assert.False(_connections.MayBeginWork(extra));
        Wait();
        Assert.True(_connections.MayBeginWork(extra));
        Assert.Equal([7, MaxConnections], Closed());
        Assert.Equal(MaxConnections + OpenConnections.Extra - 1, _connections.Count);
    }

    [Fact]
    public void EachTokenGetsFourFifthsOfWhatTheOthersLeave()
    {
        Caller[] tokens = [TokenOf("a"), TokenOf("b"), TokenOf("c"), TokenOf("d", Roles.Admin)];
        Assert.Equal([800, 160, 32, 8], tokens.Select(token => Use(token, MaxConnections)));
        Assert.DoesNotContain(Closed(), i => !_opened[i].Connection.IsOverShare);
    }

    [Fact]
    public void ATokenAtItsShareReplacesItsOwnIdleConnectionsFirst()
    {
        Caller greedy = TokenOf("a");
        Use(TokenOf("b"), 100);
        Assert.Equal(720, Use(greedy, 721));
        _opened[0].Connection.End(_clock.MonotonicMicroseconds);
        Wait();
        _opened[500].Connection.End(_clock.MonotonicMicroseconds);
        Wait();
        Assert.Equal(1, Use(greedy, 1));
        Assert.Equal([500], Closed());
    }

    /// <summary>A Faktory worker's connection is idle while its job runs, and the worker needs it for the ack.</summary>
    [Fact]
    public void ATokenReplacesOnlyTheIdleConnectionsOfThoseWhoHoldMore()
    {
        Use(TokenOf("small"), 1);
        _opened[0].Connection.End(_clock.MonotonicMicroseconds);
        Wait();
        Assert.Equal(799, Use(TokenOf("greedy"), 810));
        Assert.Empty(Closed());

        _opened[1..800].ForEach(opened => opened.Connection.End(_clock.MonotonicMicroseconds));
        Wait();
        Assert.Equal(300, Use(TokenOf("growing"), 300));
        Assert.DoesNotContain(0, Closed());
    }

    [Fact]
    public void TheConnectionsOfARevokedTokenCloseAfterAGracePeriod()
    {
        Caller revoked = TokenOf("a");
        Use(revoked, 2);
        Use(TokenOf("b"), 1);
        _connections.CloseRevoked(caller => caller != revoked);
        Assert.Empty(Closed());
        _connections.Assign(_opened[1].Connection, Caller.Administrator);
        _clock.MonotonicMicroseconds += 5_000_000;
        _connections.CloseRevoked(caller => caller != revoked);
        Assert.Equal([0], Closed());
    }

    private static Caller TokenOf(string name, Roles roles = Roles.Work) =>
        new(
            new AccessToken
            {
                Name = name,
                Roles = roles,
                Queues = QueuePatterns.All.ToArray(),
                BearerHash = default,
                SessionHash = default,
                FaktoryHash = default,
            }
        );

    /// <summary>Starts a request on each of some new connections, and returns how many may begin new work.</summary>
    private int Use(Caller caller, int count)
    {
        int admitted = 0;
        for (int i = 0; i < count; i++)
        {
            var context = new Context();
            var connection = new OpenConnection(context, _clock.MonotonicMicroseconds);
            if (!_connections.TryAdd(connection))
                continue;
            _opened.Add((context, connection));
            _connections.Assign(connection, caller);
            connection.Begin();
            admitted += !connection.IsOverShare && _connections.MayBeginWork(connection) ? 1 : 0;
        }

        return admitted;
    }

    private void Wait() => _clock.MonotonicMicroseconds += 2_000_000;

    private void Open(int count)
    {
        for (int i = 0; i < count; i++)
        {
            var context = new Context();
            _opened.Add((context, new OpenConnection(context, _clock.MonotonicMicroseconds)));
            Assert.True(_connections.TryAdd(_opened[^1].Connection));
        }
    }

    private int[] Closed() => [.. Enumerable.Range(0, _opened.Count).Where(i => _opened[i].Context.IsAborted)];

    private sealed class Clock : IClock
    {
        public long MonotonicMicroseconds { get; set; } = 10_000_000;

        public long WallUnixMs => 0;
    }

    private sealed class Context : DefaultConnectionContext
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
