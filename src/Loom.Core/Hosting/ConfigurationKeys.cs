using Loom.Store.Options;
using Microsoft.Extensions.Configuration;

namespace Loom.Store.Hosting;

/// <summary>
/// The keys that a section of configuration may have, and what each sets. Any other key is a fault, because a misspelt
/// setting would be a default in silence.
/// </summary>
/// <param name="what">What the section describes, for messages: "a setting of Loom".</param>
internal sealed class ConfigurationKeys<T>(string what)
{
    private readonly Dictionary<string, Action<T, IConfigurationSection, List<string>>> setters = new(
        StringComparer.OrdinalIgnoreCase
    );

    public IEnumerable<string> Names => setters.Keys;

    /// <param name="name">The key.</param>
    /// <param name="read">Its text as a value; throws a <see cref="ConfigurationException"/>.</param>
    /// <param name="set">Takes the value.</param>
    public ConfigurationKeys<T> Add<TValue>(
        string name,
        Func<IConfigurationSection, TValue> read,
        Action<T, TValue> set
    ) => Add(name, (section, _) => read(section), set);

    /// <param name="name">The key.</param>
    /// <param name="read">What stands below it as a value; adds to the faults.</param>
    /// <param name="set">Takes the value.</param>
    public ConfigurationKeys<T> Add<TValue>(
        string name,
        Func<IConfigurationSection, List<string>, TValue> read,
        Action<T, TValue> set
    )
    {
        setters.Add(name, (target, section, errors) => set(target, read(section, errors)));
        return this;
    }

    /// <summary>Sets what the configuration has. Each fault is a sentence with the path and the fix.</summary>
    /// <param name="configuration">The section. A whole configuration also holds the keys of others, so only a section
    /// is searched for unknown ones.</param>
    /// <param name="target">What is set.</param>
    /// <param name="errors">Gets the faults.</param>
    public void Bind(IConfiguration configuration, T target, List<string> errors)
    {
        foreach (IConfigurationSection child in configuration.GetChildren())
        {
            if (!setters.TryGetValue(child.Key, out Action<T, IConfigurationSection, List<string>>? set))
            {
                if (configuration is IConfigurationSection)
                {
                    errors.Add(Unknown(child));
                }

                continue;
            }

            // A key with null is one that is not given.
            if (child.Value is null && !child.GetChildren().Any())
            {
                continue;
            }

            try
            {
                set(target, child, errors);
            }
            catch (ConfigurationException exception)
            {
                errors.Add($"{exception.Message}: {exception.Fix}.");
            }
        }
    }

    private string Unknown(IConfigurationSection child) =>
        Spelling.Nearest(child.Key.Replace("-", "", StringComparison.Ordinal), setters.Keys) is { } near
            ? $"{child.Path} is not {what}: did you mean {near}?"
            : $"{child.Path} is not {what}: use one of {string.Join(", ", setters.Keys)}.";
}
