using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Loom.Server.Errors;
using static Loom.Server.Cli.Security.AuthCalls;

namespace Loom.Server.Cli.Security;

/// <summary>Defines <c>loom auth</c>, which turns authentication on or off.</summary>
internal static class AuthSwitchCommands
{
    public static Command Create(CommandLineOptions common) =>
        new("auth", "Turn authentication on or off")
        {
            Enable(common),
            common.SetAction(new("disable", "Let every caller do everything; users and roles stay"), DisableAsync),
            common.SetAction(new("status", "Say whether authentication is enabled"), StatusAsync),
        };

    /// <summary>
    /// Creates <c>loom auth enable</c>. Each of its steps may be repeated, so a command that was interrupted can simply
    /// be run again.
    /// </summary>
    private static Command Enable(CommandLineOptions common)
    {
        Command command = new(
            "enable",
            "Refuse calls without a user; adds the user root if there is none, and else keeps its password"
        );
        Option<bool> none = command.Flag("--no-password", "only a client certificate names a new root");
        return common.SetAction(command, async (parsed, session) =>
        {
            CancellationToken stop = session.CancellationToken;
            AuthNames users = await session.Client.ReadAsync(store => store.Auth.ListUsersAsync(stop));
            if (users.Names.Contains(Root))
            {
                // Print this even with --quiet. Do not read standard input, which may be the rest of a script, or never
                // end.
                await session.Context.Error.WriteLineAsync(
                    "warning: the user root exists already, and its password is not changed"
                );
            }
            else
            {
                string? password = parsed.GetValue(none) ? null : NewPassword.Read(session, Root);
                if (password is null)
                {
                    RequireCertificateOfRoot(session);
                }

                await session.Client.WriteAsync(store => store.Auth.AddUserAsync(Root, password, stop));
            }

            await session.Client.WriteAsync(store => store.Auth.GrantRoleAsync(Root, Root, stop));
            await session.Client.WriteAsync(store => store.Auth.EnableAsync(stop));
            return Write(session, isEnabled: true);
        });
    }

    /// <summary>
    /// Throws unless this command calls with root's certificate over TLS. A root with neither a password nor a
    /// certificate would lock the operator out.
    /// </summary>
    private static void RequireCertificateOfRoot(CommandSession session)
    {
        X509Certificate2? shown = session.Client.Tls.Handshakes.Certificate;
        if (
            shown?.GetNameInfo(X509NameType.SimpleName, forIssuer: false) != Root
            || !session.Client.IsSecure(session.Client.LastEndpoint!)
        )
        {
            throw CommandException.Usage(
                "this call shows no certificate of root, so --no-password would lock you out. Nothing was changed",
                "leave --no-password out, or call with root's certificate: --certs loom-certs/root"
            );
        }
    }

    private static async Task<int> DisableAsync(ParseResult parsed, CommandSession session)
    {
        await session.Client.WriteAsync(store => store.Auth.DisableAsync(session.CancellationToken));
        return Write(session, isEnabled: false);
    }

    private static async Task<int> StatusAsync(ParseResult parsed, CommandSession session) =>
        Write(
            session,
            (await session.Client.ReadAsync(store => store.Auth.GetStatusAsync(session.CancellationToken))).IsEnabled
        );

    private static int Write(CommandSession session, bool isEnabled)
    {
        session.Data.LineOrJson($"authentication is {(isEnabled ? "enabled" : "disabled")}", new AuthOutput(isEnabled));
        return ExitCode.Ok;
    }
}
