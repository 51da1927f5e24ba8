using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using Loom.Core.Options;
using Loom.Platform;
using Microsoft.Extensions.Configuration;

namespace Loom.Core.Hosting;

/// <summary>
/// Reads values of configuration as an operator writes them: <c>5s</c> or <c>00:00:05</c>, lists with commas or as
/// arrays.
/// </summary>
internal static class ConfigurationValues
{
    public static readonly ConfigurationKeys<TlsOptions> TlsKeys = new ConfigurationKeys<TlsOptions>("a setting of TLS")
        .Add(nameof(TlsOptions.CertificateFile), Text, (tls, value) => tls.CertificateFile = value)
        .Add(nameof(TlsOptions.KeyFile), Text, (tls, value) => tls.KeyFile = value)
        .Add(nameof(TlsOptions.TrustedCaFile), Text, (tls, value) => tls.TrustedCaFile = value)
        .Add(nameof(TlsOptions.ClientCertificateRequired), Boolean, (tls, value) =>
            tls.ClientCertificateRequired = value
        )
        .Add(nameof(TlsOptions.AllowedCommonNames), List, (tls, value) => tls.AllowedCommonNames = value)
        .Add(nameof(TlsOptions.AllowedHostNames), List, (tls, value) => tls.AllowedHostNames = value)
        .Add(nameof(TlsOptions.Protocols), Protocols, (tls, value) => tls.Protocols = value)
        .Add(nameof(TlsOptions.CipherSuites), Suites, (tls, value) => tls.CipherSuites = value)
        .Add(nameof(TlsOptions.TrustAnyCertificate), Boolean, (tls, value) => tls.TrustAnyCertificate = value);

    public static string Text(IConfigurationSection section) =>
        section.Value ?? throw new ConfigurationException($"{section.Path} is a section", "write its value as text");

    public static bool Boolean(IConfigurationSection section) =>
        bool.TryParse(Text(section), out bool value) ? value : throw Bad(section, "true or false");

    public static long Whole(IConfigurationSection section) =>
        long.TryParse(Text(section), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            ? value
            : throw Bad(section, "a whole number");

    public static int Small(IConfigurationSection section) =>
        Whole(section) is >= int.MinValue and <= int.MaxValue and var value
            ? (int)value
            : throw Bad(section, "a smaller number");

    /// <summary>
    /// Parses a duration such as <c>5s</c> or <c>00:00:05</c>. A number without a unit is refused, because .NET would
    /// read it as days.
    /// </summary>
    public static TimeSpan Duration(IConfigurationSection section)
    {
        string text = Text(section);
        return GoDuration.Parse(text, TimeSpan.MaxValue.TotalMilliseconds / 2)
            ?? (
                text.Contains(':', StringComparison.Ordinal)
                && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan value)
                    ? value
                    : throw Bad(section, "a duration such as 5s, 100ms or 00:00:05")
            );
    }

    public static string[] List(IConfigurationSection section) =>
        section.Value is { } text
            ? text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            : [.. section.GetChildren().Select(Text)];

    /// <summary>
    /// Parses a list of TLS versions: Tls12 and Tls13, as .NET writes them, or TLS1.2 and TLS1.3, as etcd does.
    /// </summary>
    public static SslProtocols Protocols(IConfigurationSection section) =>
        List(section)
            .Aggregate(SslProtocols.None, (all, name) => all
                | name.ToUpperInvariant() switch
                {
                    "TLS12" or "TLS1.2" => SslProtocols.Tls12,
                    "TLS13" or "TLS1.3" => SslProtocols.Tls13,
                    _ => throw Bad(section, "Tls12, Tls13 or both with a comma"),
                });

    public static TlsCipherSuite[] Suites(IConfigurationSection section) =>
        [.. List(section).Select(name => CipherSuiteNames.Find(name) ?? throw Bad(section, CipherSuiteNames.Expected))];

    public static ConfigurationException Bad(IConfigurationSection section, string expected) =>
        new($"{section.Path} is '{section.Value ?? string.Join(',', List(section))}'", $"use {expected}");

    public static TlsOptions Tls(IConfigurationSection section, List<string> errors)
    {
        TlsOptions tls = new();
        TlsKeys.Bind(section, tls, errors);
        return tls;
    }
}
