using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation.Tests;

/// <summary>Tests that every violation in a run is reported with its property and its complete first line.</summary>
public sealed class FindingsTests
{
    private readonly Findings _findings = new(_ => "the story");

    [Theory]
    [InlineData("P2: a job: twice at 5:03\nmore", "P2", "P2: a job: twice at 5:03")]
    [InlineData("not within 20 ms: P11: the nodes run", "P11", "P11: not within 20 ms: P11: the nodes run")]
    [InlineData("P99: is none", "PropertyViolatedException", "PropertyViolatedException: P99: is none")]
    [InlineData("nothing named", "PropertyViolatedException", "PropertyViolatedException: nothing named")]
    public void AHeadlineContainsThePropertyAndTheCompleteFirstLine(string message, string property, string headline)
    {
        var finding = Finding.Of(new PropertyViolatedException(message));
        Assert.Equal((property, headline), (finding.Property, finding.Headline));
        Assert.Equal(property.StartsWith('P') && property.Length < 4, finding.IsNamed);
    }

    [Fact]
    public void OnlyPropertiesAndInvariantsAreNamed()
    {
        var broken = Finding.Of(
            new InvalidOperationException("outer", new InvariantViolationException("Invariant violated: a thing"))
        );
        Assert.True(broken.IsInvariant);
        Assert.Equal("invariant: Invariant violated: a thing", broken.Headline);
        Assert.False(Finding.Of(new InvalidOperationException("P")).IsNamed);
    }

    [Fact]
    public void AFailingCheckerDoesNotStopTheOthers()
    {
        Assert.False(_findings.Try(() => throw new PropertyViolatedException("P10: first")));
        Assert.True(_findings.Try(() => Assert.Equal("the story", _findings.Report)));
        Assert.False(_findings.Try(() => throw new PropertyViolatedException("P1: second")));
        Assert.False(_findings.Try(() => throw new PropertyViolatedException("P1: second")));
        Assert.Equal(["P10", "P1"], _findings.All.Select(finding => finding.Property));
        var verdict = new RunVerdict(_findings.All, _findings.Report);
        Assert.Equal(("P10", "P10: first", "P10 P1"), (verdict.Property, verdict.Headline, verdict.Properties));
        Assert.StartsWith("also P1: second\n\nthe story\n", verdict.Describe(), StringComparison.Ordinal);
    }

    [Fact]
    public void FindingsPerPropertyAreLimited()
    {
        for (int i = 0; i < 10; i++)
            _findings.Record(new PropertyViolatedException($"P5: number {i}"));
        Assert.Equal(3, _findings.All.Count);
    }
}
