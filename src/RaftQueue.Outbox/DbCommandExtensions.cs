using System.Data.Common;

namespace RaftQueue.Outbox;

internal static class DbCommandExtensions
{
    public static DbCommand CreateCommand(this DbConnection connection, string text)
    {
        DbCommand command = connection.CreateCommand();
        command.CommandText = text;
        return command;
    }

    public static void AddParameter(this DbCommand command, string name, string value)
    {
        DbParameter parameter = command.CreateParameter();
        parameter.ParameterName = name;
        parameter.Value = value;
        command.Parameters.Add(parameter);
    }

    /// <summary>Adds one parameter for each value, and returns their names as a list for an <c>in</c> clause.</summary>
    public static string AddParameters(this DbCommand command, IEnumerable<string> values)
    {
        var names = new List<string>();
        foreach (string value in values)
        {
            names.Add($"@p{command.Parameters.Count}");
            command.AddParameter(names[^1], value);
        }

        return string.Join(',', names);
    }
}
