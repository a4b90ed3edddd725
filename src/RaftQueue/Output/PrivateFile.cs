namespace RaftQueue.Output;

/// <summary>Creates files that only their owner can access, even in a directory that other users can write to.</summary>
internal static class PrivateFile
{
    /// <summary>
    /// Deletes the file or link at the path, if any, and creates a new file exclusively. Opening an existing file instead would
    /// follow a link, and would keep that file's owner and permissions. The stream is unbuffered.
    /// </summary>
    public static FileStream Create(string path)
    {
        File.Delete(path);
        return CreateNew(path);
    }

    /// <summary>Creates a file exclusively. The stream is unbuffered.</summary>
    /// <exception cref="IOException">A file or link exists at the path.</exception>
    public static FileStream CreateNew(string path)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options);
    }

    /// <summary>Returns whether a file exists at the path itself, and not behind a symbolic link.</summary>
    public static bool ExistsWithoutLink(string path) => new FileInfo(path) is { Exists: true, LinkTarget: null };
}
