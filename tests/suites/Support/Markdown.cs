namespace RaftQueue.Suites.Support;

internal static class Markdown
{
    /// <summary>Returns the code blocks in one language of a page, or of one of its sections.</summary>
    public static string Code(string path, string language, string? heading = null)
    {
        string text = Sandbox.ReadSource(path);
        if (heading is not null)
            text = text.Split($"\n## {heading}")[1].Split("\n##")[0];
        string code = string.Concat(text.Split($"```{language}\n").Skip(1).Select(block => block.Split("```")[0]));
        Assert.NotEmpty(code);
        return code;
    }
}
