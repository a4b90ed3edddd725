using RaftQueue.Client;
using RaftQueue.Commands;

namespace RaftQueue.Cli.Tests;

public sealed class SamePayloadTests
{
    [Theory]
    [InlineData("""{"a":[1,{}]}""", " {\r\n\t\"a\" : [ 1, { } ] }", true)]
    [InlineData("""{"é":"/"}""", """{"\u00e9":"\/"}""", true)]
    [InlineData("""["\ud800"]""", """[ "\ud800" ]""", true)]
    [InlineData("""["\ud800"]""", """["\ud801"]""", false)]
    [InlineData("""["a b"]""", """["ab"]""", false)]
    [InlineData("1.0", "1", false)]
    [InlineData("12345678901234567890", "12345678901234567891", false)]
    [InlineData("1", "\"1\"", false)]
    [InlineData("[1]", "[1,2]", false)]
    [InlineData("""{"a":1,"b":2}""", """{"b":2,"a":1}""", false)]
    public void OnlyWhitespaceAndEscapesAreIgnored(string one, string other, bool expected) =>
        Assert.Equal(expected, JobChangeCommand.IsSame(new JsonText(one), new JsonText(other)));
}
