using Loom.Store.Backups;
using Loom.Store.Model;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Loom.Store.Hosting;

/// <summary>Validates the options before the host starts any service, and reports all errors at once.</summary>
/// <param name="environment">The environment of the host, or null if the services belong to no host.</param>
internal sealed class LoomOptionsValidator(IHostEnvironment? environment = null) : IValidateOptions<LoomOptions>
{
    public ValidateOptionsResult Validate(string? name, LoomOptions options)
    {
        // A host on a test store is no member. It lacks the settings that each server gets for itself, such as its name,
        // so only single values are checked, and not whether they fit together.
        List<string> errors = options.TestReplica is null
            ? [.. options.Errors(), .. BackupSettings.Errors(options)]
            : [.. StoreOptionTable.All.SelectMany(row => row.Errors(options))];
        bool namesNoCluster =
            options is { SingleMember: false, InitialCluster.Count: 0, Seeds.Count: 0, TestReplica: null };
        if (namesNoCluster && environment is not null && !environment.IsDevelopment())
        {
            errors.Add(
                $"Neither InitialCluster nor Seeds is set, so this server would run a cluster of its own in the environment {environment.EnvironmentName}. "
                    + "Set InitialCluster on a member, or Seeds on an observer. If a cluster of one is intended, set SingleMember to true."
            );
        }

        string whose = string.IsNullOrEmpty(name) ? "" : $"In the store '{name}': ";
        return errors.Count == 0
            ? ValidateOptionsResult.Success
            : ValidateOptionsResult.Fail(errors.Select(error => whose + error));
    }
}
