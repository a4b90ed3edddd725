namespace RaftQueue.Server.Hosting;

/// <summary>
/// Thrown for an invalid or unknown setting, which leads to exit code 2. The message is one line with the setting, its value and
/// the allowed values.
/// </summary>
internal sealed class SettingsException(string message, Exception? innerException = null) : Exception(message, innerException);
