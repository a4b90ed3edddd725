using System.Diagnostics.CodeAnalysis;

namespace RaftQueue.Server.Hosting;

/// <summary>Reads a file that contains one secret, such as a mounted Kubernetes secret or a systemd credential.</summary>
public static class SecretFile
{
    private const int MaxCharacters = 16 * 1024;

    /// <summary>Reads the secret without its surrounding white space.</summary>
    /// <param name="error">
    /// The problem, as the rest of a sentence that begins with the setting's name. It contains only the part of the path that
    /// exists, because the rest may be the secret itself, entered in the wrong setting.
    /// </param>
    public static bool TryRead(string path, [NotNullWhen(true)] out string? secret, [NotNullWhen(false)] out string? error)
    {
        secret = null;
        try
        {
            using var reader = new StreamReader(path);
            char[] buffer = new char[MaxCharacters + 1];
            int length = reader.ReadBlock(buffer);
            string text = new string(buffer, 0, length).Trim();
            error =
                length > MaxCharacters ? $"is \"{path}\", which is too large; the file must contain only the secret."
                : text.Length == 0 ? $"is \"{path}\", which is empty; the file must contain the secret."
                : null;
            if (error is not null)
                return false;
            secret = text;
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            error =
                Directory.Exists(path) ? $"is \"{path}\", which is a directory; it must be a file that contains the secret."
                : File.Exists(path) ? $"is \"{path}\", which cannot be read: {exception.Message}"
                : exception is UnauthorizedAccessException ? "names a file in a directory that this user may not access."
                : $"names a file that does not exist under \"{ExistingAncestorOf(path)}\". "
                    + "The rest of the path is not shown, in case it is the secret itself.";
            return false;
        }
    }

    private static string? ExistingAncestorOf(string path)
    {
        string? ancestor = Path.IsPathRooted(path) ? path : Path.Combine(Environment.CurrentDirectory, path);
        while (ancestor is not null && !Directory.Exists(ancestor))
            ancestor = Path.GetDirectoryName(ancestor);
        return ancestor;
    }
}
