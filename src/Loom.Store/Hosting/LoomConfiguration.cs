using Loom.Store.Model;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using static Loom.Store.Hosting.ConfigurationValues;
using static Loom.Store.Hosting.ReplicaValues;

namespace Loom.Store.Hosting;

/// <summary>
/// Configuration → options, by hand: no reflection. A value that cannot be read and a key that is no setting are faults
/// with their path, next to all the others.
/// </summary>
/// <param name="configuration">The section.</param>
/// <param name="optionsName">The options that it fills. The faults of one store are not those of another.</param>
internal sealed class LoomConfiguration(IConfiguration configuration, string optionsName = "")
    : IValidateOptions<LoomOptions>
{
    private static readonly ConfigurationKeys<LoomOptions> Keys = StoreOptionTable.All.Aggregate(
        new ConfigurationKeys<LoomOptions>("a setting of Loom"),
        AddKey
    );

    private readonly List<string> errors = [];

    /// <summary>What may stand in the section, for the test that no option is forgotten.</summary>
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

    /// <summary>The type of an option decides how it is read.</summary>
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
