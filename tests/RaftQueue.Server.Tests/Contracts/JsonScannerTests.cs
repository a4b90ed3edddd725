using System.Text;
using System.Text.Json;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Contracts;

/// <summary>Compares the scanner with <see cref="Utf8JsonReader"/>. The inputs are the same in every run.</summary>
public sealed class JsonScannerTests
{
    private const int MaxDepth = 4;

    public static TheoryData<string> Documents =>
        [
            """{"name":"a text that spans several vectors: é \u00Ef \" \\ \/ \b\f\n\r\t","":null,"x":"\u1234"}""",
            """[0,-0,10,-12.50,1e9,0.1E-07,3e+2,true,false,null,"",[],{}]""",
            "{ \"a\" :\t[ [ { } , [1] ] ]\r\n, \"b\" : { \"c\" : 1 } }",
            "[[[[[1]]]],[]]",
        ];

    [Theory]
    [MemberData(nameof(Documents))]
    [Trait("Category", "Long")]
    public void EveryChangeOfOneByteHasTheReadersResult(string document)
    {
        byte[] json = Encoding.UTF8.GetBytes(document);
        for (int at = 1; at < json.Length; at++)
        {
            Compare(json[..at]);
            for (int value = 0; value <= byte.MaxValue; value++)
            {
                Compare([.. json[..at], (byte)value, .. json[at..]]);
                Compare([.. json[..at], (byte)value, .. json[(at + 1)..]]);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Documents))]
    public void SplicedDocumentsHaveTheReadersResult(string document)
    {
        var random = new Random(1);
        int valid = 0;
        for (int run = 0; run < TestRuns.Times(20_000); run++)
        {
            byte[] json = Encoding.UTF8.GetBytes(document);
            for (int splices = random.Next(1, 4); splices > 0; splices--)
            {
                int at = random.Next(1, json.Length);
                IEnumerable<byte> inserted = json.Skip(random.Next(json.Length)).Take(random.Next(6));
                json = [.. json[..at], .. inserted, .. json.Skip(at + random.Next(4))];
            }

            valid += Compare(json) ? 1 : 0;
        }

        Assert.True(valid > 0);
    }

    [Fact]
    public void AnErrorAfterAScannedPayloadHasItsPositionInTheBody()
    {
        Problem? problem = Parsing.Enqueue("{\"payload\":[1,\n2,\n345],?}", out _);
        Assert.Contains("(line 3, byte 6)", Assert.Single(problem!.Errors).ToString(), StringComparison.Ordinal);
    }

    private static bool Compare(byte[] json)
    {
        int expected = EndByReader(json);
        int actual = JsonScanner.SkipContainer(json, 0, MaxDepth);
        if (actual != expected)
            Assert.Fail($"{actual} instead of {expected} for {Encoding.Latin1.GetString(json)}");
        return actual != JsonScanner.Invalid;
    }

    private static int EndByReader(byte[] json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            reader.Read();
            reader.Skip();
            return (int)reader.BytesConsumed;
        }
        catch (JsonException)
        {
            return JsonScanner.Invalid;
        }
    }
}
