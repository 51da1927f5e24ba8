using Loom.Core.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using static Loom.Core.Hosting.ConfigurationValues;

namespace Loom.Client.Hosting;

/// <summary>
/// Fills <see cref="LoomClientOptions"/> from a configuration section, without reflection. An unknown key is an error.
/// </summary>
internal static class ClientConfiguration
{
    public static ConfigurationKeys<LoomClientOptions> Keys { get; } =
        new ConfigurationKeys<LoomClientOptions>("a setting of Loom's client")
            .Add(nameof(LoomClientOptions.Endpoints), List, (options, value) => options.Endpoints = value)
            .Add(nameof(LoomClientOptions.Datacenter), Text, (options, value) => options.Datacenter = value)
            .Add(nameof(LoomClientOptions.FollowMembers), Boolean, (options, value) => options.FollowMembers = value)
            .Add(nameof(LoomClientOptions.User), Text, (options, value) => options.User = value)
            .Add(nameof(LoomClientOptions.Password), Text, (options, value) => options.Password = value)
            .Add(nameof(LoomClientOptions.Token), Text, (options, value) => options.Token = value)
            .Add(nameof(LoomClientOptions.Tls), Tls, (options, value) => options.Tls = value)
            .Add(nameof(LoomClientOptions.RequestTimeout), Duration, (options, value) =>
                options.RequestTimeout = value
            );

    /// <summary>Copies the settings of a section into <paramref name="options"/>.</summary>
    /// <exception cref="OptionsValidationException">The section is empty or wrong. The error lists all
    /// faults.</exception>
    public static void Bind(IConfiguration configuration, string name, LoomClientOptions options)
    {
        List<string> errors = [];
        if (configuration is IConfigurationSection section && !section.GetChildren().Any())
        {
            errors.Add($"The configuration has no settings under {section.Path}: correct the name of the section.");
        }

        Keys.Bind(configuration, options, errors);
        if (errors.Count > 0)
        {
            throw new OptionsValidationException(name, typeof(LoomClientOptions), errors);
        }
    }
}
