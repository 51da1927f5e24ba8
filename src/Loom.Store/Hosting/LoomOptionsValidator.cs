using Loom.Store.Backups;
using Microsoft.Extensions.Options;

namespace Loom.Store.Hosting;

/// <summary>Validates the options before the host starts any service, and reports all errors at once.</summary>
internal sealed class LoomOptionsValidator : IValidateOptions<LoomOptions>
{
    public ValidateOptionsResult Validate(string? name, LoomOptions options)
    {
        List<string> errors = [.. options.Errors(), .. BackupSettings.Errors(options)];
        string whose = string.IsNullOrEmpty(name) ? "" : $"In the store '{name}': ";
        return errors.Count == 0
            ? ValidateOptionsResult.Success
            : ValidateOptionsResult.Fail(errors.Select(error => whose + error));
    }
}
