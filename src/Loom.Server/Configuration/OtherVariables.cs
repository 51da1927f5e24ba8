using System.Collections;
using System.Text.RegularExpressions;
using Loom.Core.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// Recognizes environment variables that start with <c>LOOM_</c> or <c>ETCD_</c> but are not settings of a node: those
/// of the client commands and the tests, and those that Kubernetes creates for each service.
/// </summary>
internal static partial class OtherVariables
{
    /// <summary>The variables that the client commands read, without their prefix.</summary>
    private static readonly string[] OfClients =
    [
        "ENDPOINTS",
        "CACERT",
        "CERT",
        "CERTS",
        "KEY",
        "INSECURE_SKIP_TLS_VERIFY",
        "USER",
        "PASSWORD",
        "CONTEXT",
        "BACKUP_KEY_FILE",
    ];

    private static readonly string[] Known =
    [
        .. OfClients,
        "UNSUPPORTED_ARCH",
        // loom lock and loom watch set these for their command, which may be loom again.
        "LOCK_KEY",
        "LOCK_LEASE",
        "LOCK_REV",
        "LOCK_REVISION",
        "WATCH_EVENT_TYPE",
        "WATCH_KEY",
        "WATCH_PREVIOUS_VALUE",
        "WATCH_REVISION",
        "WATCH_VALUE",
        // These belong to our tests and benchmarks, which start nodes.
        "APP",
        "BENCH_DIR",
        "CALLS",
        "FIGURES",
        "PORTABLE_CALLS",
        "RECORD",
        "REQUIRE_INTEROP",
        "REWRITE",
        "ROUNDS",
        "SEED",
    ];

    /// <summary>
    /// Returns whether a variable is known to be no setting of a node, so that the node ignores it without a warning.
    /// </summary>
    /// <param name="suffix">The variable's name without <c>LOOM_</c> or <c>ETCD_</c>.</param>
    public static bool IsKnown(string suffix) => Known.Contains(suffix);

    /// <summary>
    /// Looks for a variable whose name is a misspelling of one that the client commands read. If it were ignored, a
    /// write could go to the wrong cluster.
    /// </summary>
    /// <returns>The misspelt name and the right one, or null if there is no such variable.</returns>
    public static (string Variable, string Near)? MisspeltForClients(IDictionary environment)
    {
        const string Prefix = "LOOM_";
        foreach (
            string variable in environment
                .Keys.Cast<string>()
                .Where(k => k.StartsWith(Prefix, StringComparison.Ordinal))
                .Order(StringComparer.Ordinal)
        )
        {
            string suffix = variable[Prefix.Length..];
            bool isOther =
                IsKnown(suffix)
                || SettingTable.FindVariable(suffix) is not null
                || IsOfKubernetes(suffix, (string?)environment[variable] ?? "");
            if (!isOther && Spelling.Nearest(suffix, OfClients) is { } near)
            {
                return (variable, Prefix + near);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether a variable looks like one that Kubernetes creates for a service. A service named loom gives each
    /// container <c>LOOM_SERVICE_HOST</c>, <c>LOOM_PORT=tcp://…</c> and more.
    /// </summary>
    public static bool IsOfKubernetes(string suffix, string value) =>
        suffix == "PORT" ? value.Contains("://", StringComparison.Ordinal) : OfService().IsMatch(suffix);

    [GeneratedRegex(
        "^([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex OfService();
}
