#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
using Loom;
using Loom.Core.Hosting;

namespace Microsoft.Extensions.Configuration;

/// <summary>Adds the keys of an open store to a configuration.</summary>
public static class LoomConfigurationBuilderExtensions
{
    /// <summary>
    /// Adds the keys under a prefix: <c>config/Logging/Level</c> is <c>Logging:Level</c>. Later changes reload it. For
    /// a store that a host opens use <see cref="LoomBuilder.AddConfiguration"/>.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="store">An open store. The configuration does not dispose of it.</param>
    /// <param name="prefix">The prefix of the keys, with its separator, such as <c>config/</c>. An empty prefix selects
    /// all keys.</param>
    /// <param name="configure">Changes the settings.</param>
    /// <exception cref="LoomException">Thrown when the configuration is built, if the store serves no reads or a value
    /// is no text (<see cref="LoomConfigurationOptions"/>).</exception>
    public static IConfigurationBuilder AddLoom(
        this IConfigurationBuilder builder,
        ILoomStore store,
        string prefix,
        Action<LoomConfigurationOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(store);
        return builder.Add(new StoreConfigurationSource(LoomConfigurationOptions.Create(prefix, configure), store));
    }
}
