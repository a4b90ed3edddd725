using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Validates the final settings of one client.</summary>
/// <param name="optionsName">The name of the options to validate.</param>
/// <param name="connectionName">The name of the client's connection string.</param>
/// <param name="connects">False with a test queue or at design time, when the client needs no servers or certificates.</param>
internal sealed class SettingsValidator(string optionsName, string connectionName, bool connects)
    : IValidateOptions<RaftQueueClientOptions>
{
    public ValidateOptionsResult Validate(string? name, RaftQueueClientOptions options)
    {
        if (name != optionsName)
            return ValidateOptionsResult.Skip;
        string[] errors =
        [
            .. options.Errors,
            .. FindErrors(options).Select(error => $"RaftQueue client \"{connectionName}\": {error}."),
        ];
        return errors.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(errors);
    }

    private IEnumerable<string> FindErrors(RaftQueueClientOptions settings)
    {
        if (connects && settings.Servers.Count == 0 && settings.Errors.Count == 0)
            yield return $"Servers is missing. Set ConnectionStrings:{connectionName}, for example to http://127.0.0.1:8001";
        foreach (string error in ClientOptionsRules.FindErrors(settings, readsFiles: connects))
            yield return error;
    }
}
