namespace RaftQueue.Import.Tests;

public sealed class RedisAddressTests
{
    [Theory]
    [InlineData("redis://127.0.0.1", "redis://127.0.0.1:6379/0")]
    [InlineData("redis://:s%40cret@127.0.0.1:7000/3", "redis://127.0.0.1:7000/3")]
    [InlineData("rediss://ada:secret@[::1]:7000/", "rediss://::1:7000/0")]
    public void ToStringHidesThePassword(string text, string shown) => Assert.Equal(shown, RedisAddress.Parse(text)!.ToString());

    [Fact]
    public void ThePasswordIsUrlDecoded() =>
        Assert.Equal("s@cret", RedisAddress.Parse("redis://:s%40cret@127.0.0.1")!.ToOptions().Password);

    [Theory]
    [InlineData("127.0.0.1:6379")]
    [InlineData("http://127.0.0.1")]
    [InlineData("redis://127.0.0.1/mail")]
    public void AnInvalidAddressIsRejected(string text) => Assert.Null(RedisAddress.Parse(text));
}
