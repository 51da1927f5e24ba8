using Loom.Core.Options;
using Microsoft.Extensions.Configuration;

namespace Loom.Core.Hosting;

/// <summary>
/// Lists the keys that a section of configuration may have, and what each one sets. Any other key is an error, because
/// a misspelt setting would silently keep its default.
/// </summary>
/// <param name="what">What the section describes, for messages: "a setting of Loom".</param>
internal sealed class ConfigurationKeys<T>(string what)
{
    private readonly Dictionary<string, Action<T, IConfigurationSection, List<string>>> setters = new(
        StringComparer.OrdinalIgnoreCase
    );

    public IEnumerable<string> Names => setters.Keys;

    /// <summary>
    /// Declares a setting that a section of configuration may have, and whose value is a single text.
    /// </summary>
    /// <param name="name">The key.</param>
    /// <param name="read">Parses the key's text, or throws a <see cref="ConfigurationException"/>.</param>
    /// <param name="set">Stores the value in the target.</param>
    public ConfigurationKeys<T> Add<TValue>(
        string name,
        Func<IConfigurationSection, TValue> read,
        Action<T, TValue> set
    ) => Add(name, (section, _) => read(section), set);

    /// <summary>
    /// Declares a setting that a section of configuration may have, and that may be a section itself.
    /// </summary>
    /// <param name="name">The key.</param>
    /// <param name="read">Parses what is below the key, and adds its errors to the list.</param>
    /// <param name="set">Stores the value in the target.</param>
    public ConfigurationKeys<T> Add<TValue>(
        string name,
        Func<IConfigurationSection, List<string>, TValue> read,
        Action<T, TValue> set
    )
    {
        setters.Add(name, (target, section, errors) => set(target, read(section, errors)));
        return this;
    }

    /// <summary>
    /// Copies the settings of a configuration into <paramref name="target"/>. Each error is a sentence with the path
    /// and the fix.
    /// </summary>
    /// <param name="configuration">The section. A whole configuration also holds the keys of others, so only a section
    /// is searched for unknown ones.</param>
    /// <param name="target">The object to fill.</param>
    /// <param name="errors">The list to which errors are added.</param>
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

            // A key whose value is null counts as not set.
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
