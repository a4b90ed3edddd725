namespace RaftQueue.Sqs.Protocol;

/// <summary>Validates text against the characters that SQS allows, which are those of XML 1.0.</summary>
internal static class MessageText
{
    private const char Replacement = '\uFFFD';

    public static bool IsValid(string text) => FirstInvalid(text, 0) < 0;

    /// <summary>Returns the text with each invalid character replaced by U+FFFD.</summary>
    public static string Sanitize(string text)
    {
        int at = FirstInvalid(text, 0);
        if (at < 0)
            return text;
        char[] cleaned = text.ToCharArray();
        for (; at >= 0; at = FirstInvalid(text, at + 1))
            cleaned[at] = Replacement;
        return new string(cleaned);
    }

    private static int FirstInvalid(string text, int from)
    {
        for (int i = from; i < text.Length; i++)
        {
            char c = text[i];
            if (c is >= ' ' and < '\uD800' or '\n' or '\t' or '\r' or (>= '\uE000' and <= '\uFFFD'))
                continue;
            if (!char.IsHighSurrogate(c) || i + 1 == text.Length || !char.IsLowSurrogate(text[i + 1]))
                return i;
            i++;
        }

        return -1;
    }
}
