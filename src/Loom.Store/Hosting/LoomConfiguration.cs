using Loom.Core.Hosting;
using Loom.Store.Model;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using static Loom.Core.Hosting.ConfigurationValues;
using static Loom.Store.Hosting.ReplicaValues;

namespace Loom.Store.Hosting;

/// <summary>
/// Binds a configuration section to <see cref="LoomOptions"/> without reflection. An unreadable value or an unknown key
/// becomes a validation error with its path, and is reported together with all other errors.
/// </summary>
/// <param name="configuration">The section to read.</param>
/// <param name="optionsName">The name of the options to fill. It keeps the errors of several stores apart.</param>
internal sealed class LoomConfiguration(IConfiguration configuration, string optionsName = "")
    : IValidateOptions<LoomOptions>
{
    private static readonly ConfigurationKeys<LoomOptions> Keys = StoreOptionTable.All.Aggregate(
        new ConfigurationKeys<LoomOptions>("a setting of Loom"),
        AddKey
    );

    private readonly List<string> errors = [];

    /// <summary>The keys that the section may have. A test uses them to check that no option is forgotten.</summary>
    internal static IEnumerable<string> KeyNames =>
        [.. Keys.Names, .. TlsKeys.Names.Select(name => $"{nameof(LoomOptions.PeerTls)}:{name}")];

    public ValidateOptionsResult Validate(string? name, LoomOptions options) =>
        (name ?? "") != optionsName ? ValidateOptionsResult.Skip
        : errors.Count == 0 ? ValidateOptionsResult.Success
        : ValidateOptionsResult.Fail(errors);

    public void Bind(LoomOptions options)
    {
        errors.Clear();
        if (configuration is IConfigurationSection section && !section.GetChildren().Any())
        {
            errors.Add(
                $"The configuration has no settings under {section.Path}: correct the name of the section, or call AddLoom without one for the defaults."
            );
        }

        Keys.Bind(configuration, options, errors);
    }

    /// <summary>Adds the configuration key of an option, with the parser for the option's type.</summary>
    private static ConfigurationKeys<LoomOptions> AddKey(ConfigurationKeys<LoomOptions> keys, OptionRow option)
    {
        string name = option.Entry.Name;
        return option switch
        {
            OptionRow<string> row => keys.Add(name, Text, row.Set),
            OptionRow<bool> row => keys.Add(name, Boolean, row.Set),
            OptionRow<int> row => keys.Add(name, Small, row.Set),
            OptionRow<long> row => keys.Add(name, Whole, row.Set),
            OptionRow<TimeSpan> row => keys.Add(name, Duration, row.Set),
            OptionRow<PlacementGoal> row => keys.Add(name, Goal, row.Set),
            OptionRow<TlsOptions?> row => keys.Add(name, Tls, row.Set),
            OptionRow<IReadOnlyList<string>> row => keys.Add(name, List, row.Set),
            OptionRow<IReadOnlyList<InitialMember>> row => keys.Add(name, Members, row.Set),
            // Only code can set an option of any other type.
            _ => keys,
        };
    }
}
