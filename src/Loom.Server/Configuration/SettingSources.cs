using System.Collections;
using Loom.Core.Options;
using Loom.Server.Certificates;

namespace Loom.Server.Configuration;

/// <summary>
/// The text of a setting, and its origin (a flag, a variable or a key in the file) in words for messages.
/// </summary>
internal readonly record struct SettingValue(string Text, string Origin);

/// <summary>
/// Gathers the settings of <c>loom serve</c> as text. A flag wins over a <c>LOOM_*</c> variable, which wins over an
/// <c>ETCD_*</c> variable, then the configuration file, then the default.
/// </summary>
/// <remarks>
/// Flags are read as Go's flag package reads them, because unit files written for etcd rely on that. <c>-name x</c>,
/// <c>--name x</c> and <c>--name=x</c> all work, a switch takes a value only after '=', and the last value of a
/// repeated flag wins.
/// </remarks>
internal sealed class SettingSources
{
    /// <summary>The <see cref="SettingValue.Origin"/> of the settings that <c>--certs</c> implies.</summary>
    public const string CertificateFolder = "the folder of --certs";

    private readonly Dictionary<string, SettingValue> values = new(StringComparer.Ordinal);
    private readonly List<string> warnings = [];
    private readonly IDictionary environment;

    private SettingSources(IDictionary environment) => this.environment = environment;

    /// <summary>The warnings about the settings, one line each, to be printed on standard error.</summary>
    public IReadOnlyList<string> Warnings => warnings;

    public bool HelpAsked { get; private set; }

    /// <summary>
    /// Whether <c>--check</c> was given, which validates the settings and starts no node. It exists only as a flag,
    /// because a variable or a file must not keep a node from starting.
    /// </summary>
    public bool CheckAsked { get; private set; }

    public bool VersionAsked { get; private set; }

    public static SettingSources Read(
        IReadOnlyList<string> arguments,
        IDictionary environment,
        Func<string, string> readFile
    )
    {
        SettingSources sources = new(environment);
        sources.ReadFlags(arguments);
        if (sources.HelpAsked || sources.VersionAsked)
        {
            return sources;
        }

        sources.ReadVariables("LOOM_");
        sources.ReadVariables("ETCD_");
        if (sources.Find("config-file") is { Text.Length: > 0 } file)
        {
            sources.ReadFile(file.Text, readFile);
        }

        if (sources.IsGiven("certs"))
        {
            sources.ReadCertificateFolder(sources.Text("certs"));
        }

        sources.CheckUse();
        return sources;
    }

    /// <summary>Returns the value that was given for a setting, with its origin, or null if none was given.</summary>
    public SettingValue? Find(string name) => values.TryGetValue(name, out SettingValue value) ? value : null;

    /// <summary>
    /// Returns the value that was given, or the default. An empty value counts as not given, as in etcd's environment
    /// files.
    /// </summary>
    public string Text(string name) =>
        Find(name) is { Text.Length: > 0 } given ? given.Text : SettingTable.Find(name)!.Default;

    public bool IsGiven(string name) => Find(name) is { Text.Length: > 0 };

    /// <summary>
    /// Returns the value of an <c>OTEL_</c> variable, or null if it is unset or empty. These have no flag of the same
    /// name.
    /// </summary>
    public string? OpenTelemetry(string variable) => environment[variable] is string { Length: > 0 } text ? text : null;

    /// <summary>Returns whether a Boolean setting is true.</summary>
    public bool IsOn(string name) => ParseBoolean(Text(name)) == true;

    /// <summary>Returns the value of a setting that allows only two values, and throws if it is neither.</summary>
    public string OneOf(string name, string first, string second)
    {
        string text = Text(name);
        return text == first || text == second ? text : throw Bad(name, text, $"{first} or {second}");
    }

    /// <summary>Adds a line to <see cref="Warnings"/>.</summary>
    public void Warn(string text) => warnings.Add(text);

    public ConfigurationException Bad(string name, string text, string expected) =>
        new($"--{name} is '{text}'{Origin(name)}; it must be {expected}", $"set --{name} to {expected}");

    /// <summary>
    /// Returns a note for a message, such as " (from ETCD_NAME)", so that the reader looks in the right place. It is
    /// empty if the value came from a flag or was not given.
    /// </summary>
    public string Origin(string name) =>
        Find(name) is { } value && !value.Origin.StartsWith('-') ? $" (from {value.Origin})" : "";

    private void ReadFlags(IReadOnlyList<string> arguments)
    {
        for (int i = 0; i < arguments.Count; i++)
        {
            string argument = arguments[i];
            if (argument is "-h" or "--help" or "-help" or "-?")
            {
                HelpAsked = true;
                return;
            }

            if (argument is "--check")
            {
                CheckAsked = true;
                continue;
            }

            if (argument is "--version" or "-version")
            {
                VersionAsked = true;
                return;
            }

            if (!argument.StartsWith('-') || argument is "-" or "--")
            {
                throw new ConfigurationException(
                    $"'{argument}' is not a flag, and loom serve takes no arguments",
                    "write flags as --name value; see loom serve --help"
                );
            }

            string body = argument.StartsWith("--", StringComparison.Ordinal) ? argument[2..] : argument[1..];
            int equals = body.IndexOf('=', StringComparison.Ordinal);
            string name = equals < 0 ? body : body[..equals];
            Setting setting = SettingTable.Find(name) ?? throw Unknown("--" + name, name, "--");
            string value;
            if (equals >= 0)
            {
                value = body[(equals + 1)..];
            }
            else if (setting.Kind == SettingKind.Boolean)
            {
                value = "true";
            }
            else if (i + 1 < arguments.Count)
            {
                value = arguments[++i];
            }
            else
            {
                throw new ConfigurationException($"--{name} needs a value", $"write --{name}=VALUE");
            }

            // The last value wins, as in etcd.
            values[setting.Name] = new SettingValue(value, "--" + name);
        }
    }

    private void ReadVariables(string prefix)
    {
        List<string> kubernetes = [];

        // Sorted, so that warnings come in one order.
        foreach (
            string variable in environment
                .Keys.Cast<string>()
                .Where(k => k.StartsWith(prefix, StringComparison.Ordinal))
                .Order(StringComparer.Ordinal)
        )
        {
            string suffix = variable[prefix.Length..];
            string value = (string?)environment[variable] ?? "";
            if (SettingTable.FindVariable(suffix) is { } setting)
            {
                values.TryAdd(setting.Name, new SettingValue(value, variable));
            }
            else if (OtherVariables.IsOfKubernetes(suffix, value))
            {
                kubernetes.Add(variable);
            }
            else if (!OtherVariables.IsKnown(suffix))
            {
                TakeUnknown(prefix, variable);
            }
        }

        if (kubernetes.Count > 0)
        {
            warnings.Add(
                $"{kubernetes[0]}{(kubernetes.Count > 1 ? $" and {kubernetes.Count - 1} more like it" : "")} describe a Kubernetes service: they are no settings and are ignored"
            );
        }
    }

    /// <summary>
    /// Handles a variable that has our prefix but is no setting. If it looks like a misspelt setting, the start fails.
    /// Any other is ignored with a warning, as etcd does, because images, charts and scripts set variables of their
    /// own, such as <c>LOOM_VERSION</c>.
    /// </summary>
    private void TakeUnknown(string prefix, string variable)
    {
        string? near = Spelling.Nearest(
            variable[prefix.Length..],
            SettingTable.All.Where(s => s.Use != SettingUse.Hidden).Select(s => s.Variable)
        );
        if (near is not null && SettingTable.FindVariable(near)!.Use != SettingUse.Ignored)
        {
            throw new ConfigurationException(
                $"unknown setting {variable}",
                $"did you mean {prefix}{near}? Unset {variable}"
            );
        }

        warnings.Add($"{variable} is not a setting of loom serve and is ignored");
    }

    private void ReadFile(string path, Func<string, string> readFile)
    {
        foreach ((string name, string text) in SettingFile.Read(path, readFile))
        {
            string origin = $"'{name}' in {path}";
            Setting setting = SettingTable.Find(name) ?? throw Unknown(origin, name, "");
            values.TryAdd(setting.Name, new SettingValue(text, origin));
        }
    }

    /// <summary>
    /// Sets the TLS settings that <c>--certs</c> implies, from the files of its folder. A setting that is given
    /// explicitly wins.
    /// </summary>
    private void ReadCertificateFolder(string folder)
    {
        (string Name, string Text)[] implied =
        [
            ("listen-client-urls", Text("listen-client-urls").Replace("http:", "https:", StringComparison.Ordinal)),
            ("cert-file", CertificateFiles.Certificate(folder, CertificateFiles.ServerPair)),
            ("key-file", CertificateFiles.Key(folder, CertificateFiles.ServerPair)),
            ("trusted-ca-file", CertificateFiles.Certificate(folder, CertificateFiles.Ca)),
            ("client-cert-auth", "true"),
            ("peer-cert-file", CertificateFiles.Certificate(folder, CertificateFiles.PeerPair)),
            ("peer-key-file", CertificateFiles.Key(folder, CertificateFiles.PeerPair)),
            ("peer-trusted-ca-file", CertificateFiles.Certificate(folder, CertificateFiles.PeerCa)),
            ("peer-client-cert-auth", "true"),
        ];
        foreach ((string name, string text) in implied.Where(setting => !IsGiven(setting.Name)))
        {
            values[name] = new SettingValue(text, CertificateFolder);
        }
    }

    private void CheckUse()
    {
        foreach (Setting setting in SettingTable.All)
        {
            if (Find(setting.Name) is not { } value)
            {
                continue;
            }

            if (setting.Kind == SettingKind.Boolean && value.Text.Length > 0 && ParseBoolean(value.Text) is null)
            {
                throw Bad(setting.Name, value.Text, "true or false");
            }

            if (setting.Use == SettingUse.Ignored)
            {
                warnings.Add($"{value.Origin} has no meaning in Loom and is ignored");
            }
            else if (setting.Use == SettingUse.Refused && value.Text.Length > 0 && ParseBoolean(value.Text) != false)
            {
                throw new ConfigurationException($"{value.Origin} is not supported", setting.Help);
            }
        }
    }

    /// <summary>Returns the error for an unknown setting, which suggests the nearest known name.</summary>
    /// <param name="what">The setting as the user wrote it.</param>
    /// <param name="name">The bare name, without dashes before it.</param>
    /// <param name="before">The prefix for the suggested name: two dashes for a flag, and nothing in a file.</param>
    private static ConfigurationException Unknown(string what, string name, string before)
    {
        string? near = Spelling.Nearest(
            name,
            SettingTable.All.Where(s => s.Use != SettingUse.Hidden).Select(s => s.Name)
        );
        return new ConfigurationException(
            $"unknown setting {what}",
            near is null ? "loom serve --help lists the settings" : $"did you mean {before}{near}?"
        );
    }

    /// <summary>Parses a Boolean as Go's <c>strconv.ParseBool</c> does. Returns null if the text is none.</summary>
    internal static bool? ParseBoolean(string text) =>
        text switch
        {
            "1" or "t" or "T" or "true" or "TRUE" or "True" => true,
            "0" or "f" or "F" or "false" or "FALSE" or "False" => false,
            _ => null,
        };
}
