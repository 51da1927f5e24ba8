using Loom.Store.Backups;
using Microsoft.Extensions.Options;

namespace Loom.Store.Hosting;

/// <summary>All faults of the options in one message, before the host starts anything.</summary>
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
