using System.Collections;
using Loom.Server.Configuration;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Combines the connection settings of flags, variables and contexts. Flags win, then a named context, then variables,
/// then the current context. The current context counts only if nothing else names endpoints, so its password never
/// goes to another cluster.
/// </summary>
internal static class ContextChoice
{
    /// <summary>
    /// Returns the connection settings that are in force for a command, from its flags, the environment variables and
    /// the contexts that <c>loom context</c> has saved.
    /// </summary>
    /// <param name="flags">The settings from the command line.</param>
    /// <param name="flag">The value of <c>--context</c>.</param>
    /// <param name="environment">The variables. They also say where the file of contexts is.</param>
    /// <returns>The settings, and the name of the context that contributed to them, if any.</returns>
    /// <exception cref="CommandException">The context does not exist, or the sources contradict each other.</exception>
    public static (Connection Connection, string? Context) Resolve(
        Connection flags,
        string? flag,
        IDictionary environment
    )
    {
        Connection variables = Variables(environment);
        if (Named(flags, flag, environment) is { } name)
        {
            // With a named context, ignore the variables, which may be left over from work with another cluster. Only
            // LOOM_PASSWORD counts, so that the password need not be in the file.
            Connection context = WithPassword(new ContextFile(environment).Read().Find(name), environment);
            return (WithPassword(flags.OverContext(context), environment), name);
        }

        Connection given = flags.Over(variables);
        return given.Endpoints is null && new ContextFile(environment).Read() is { Current: { } current } all
            ? (given.OverContext(all.Find(current)), current)
            : (given, null);
    }

    /// <summary>
    /// Returns the value of an environment variable or an option if it is a string that is not empty, and otherwise
    /// null.
    /// </summary>
    public static string? Text(object? value) => value is string { Length: > 0 } text ? text : null;

    private static Connection WithPassword(Connection connection, IDictionary environment) =>
        connection.User is { } user && !user.Contains(':', StringComparison.Ordinal)
            ? connection.Over(new() { Password = Text(environment["LOOM_PASSWORD"]) })
            : connection;

    private static string? Named(Connection flags, string? flag, IDictionary environment)
    {
        if (flag is not null)
        {
            // Return even an empty name. It comes from an unset variable in a script, and must fail rather than mean
            // "any cluster".
            return flag;
        }

        string? variable = Text(environment["LOOM_CONTEXT"]);
        return variable is not null && flags.Endpoints is null && Text(environment["LOOM_ENDPOINTS"]) is not null
            ? throw CommandException.Usage(
                "LOOM_CONTEXT and LOOM_ENDPOINTS are both set, and may name different clusters",
                "unset one of them, or write --context NAME"
            )
            : variable;
    }

    /// <summary>
    /// Reads the connection settings from the <c>LOOM_*</c> variables, each with etcdctl's <c>ETCDCTL_*</c> as its
    /// fallback.
    /// </summary>
    private static Connection Variables(IDictionary environment)
    {
        string? Of(string name) => Text(environment["LOOM_" + name]) ?? Text(environment["ETCDCTL_" + name]);
        return new Connection
        {
            Endpoints = Of("ENDPOINTS"),
            Cacert = Of("CACERT"),
            Cert = Of("CERT"),
            Key = Of("KEY"),
            InsecureSkipTlsVerify = SettingSources.ParseBoolean(Of("INSECURE_SKIP_TLS_VERIFY") ?? ""),
            User = Of("USER"),
            Password = Of("PASSWORD"),
        }.OverFolder(Text(environment["LOOM_CERTS"]));
    }
}
