using System.Collections;
using System.Text.RegularExpressions;
using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// Variables that begin as settings do and are none: those of the client commands and tests, and those that Kubernetes
/// makes for each service.
/// </summary>
internal static partial class OtherVariables
{
    /// <summary>Of the client commands.</summary>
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
        // What loom lock and loom watch tell their command, which may be loom again.
        "LOCK_KEY",
        "LOCK_LEASE",
        "LOCK_REV",
        "LOCK_REVISION",
        "WATCH_EVENT_TYPE",
        "WATCH_KEY",
        "WATCH_PREVIOUS_VALUE",
        "WATCH_REVISION",
        "WATCH_VALUE",
        // Of our tests and benchmarks, which start nodes.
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

    /// <param name="suffix">The name without LOOM_ or ETCD_.</param>
    public static bool IsKnown(string suffix) => Known.Contains(suffix);

    /// <summary>
    /// A variable that is nearly one of the client commands, and the right one; null: there is none. Ignored, it would
    /// send a write to another cluster.
    /// </summary>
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

    /// <summary>A service called loom gives each container LOOM_SERVICE_HOST, LOOM_PORT=tcp://… and more.</summary>
    public static bool IsOfKubernetes(string suffix, string value) =>
        suffix == "PORT" ? value.Contains("://", StringComparison.Ordinal) : OfService().IsMatch(suffix);

    [GeneratedRegex(
        "^([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex OfService();
}
