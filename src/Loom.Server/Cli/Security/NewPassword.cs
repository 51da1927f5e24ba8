using System.Text;

namespace Loom.Server.Cli.Security;

/// <summary>The password that a user shall get. <c>--password</c> is another one: that of the caller.</summary>
internal static class NewPassword
{
    private const int MaxBytes = 4096;

    /// <summary>Asks twice on a terminal. Otherwise it is the one line of standard input.</summary>
    /// <exception cref="CommandException">There is none, or the two differ.</exception>
    public static string Read(CommandSession session, string user)
    {
        // Making the client may ask for the caller's own password, which belongs first.
        _ = session.Client;
        CommandContext context = session.Context;
        if (context.IsInputRedirected)
        {
            return Checked(OnlyLine(context.Input), user);
        }

        string password = Checked(context.AskSecret($"New password of {user}: ") ?? "", user);
        return context.AskSecret("Type it again: ") == password
            ? password
            : throw CommandException.Usage("the two passwords differ, and nothing was changed", "try again");
    }

    public static string Checked(string password, string user) =>
        password.Length > 0
            ? password
            : throw CommandException.Usage(
                $"the new password of {user} is empty, and nothing was changed",
                "type it on a terminal, or give it on standard input; --no-password adds a user for a client certificate"
            );

    private static string OnlyLine(Stream input)
    {
        byte[] bytes = new byte[MaxBytes + 1];
        int count = input.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        string line = Encoding.UTF8.GetString(bytes, 0, count).TrimEnd('\r', '\n');
        return count <= MaxBytes && !line.Contains('\n', StringComparison.Ordinal)
            ? line
            : throw CommandException.Usage(
                $"standard input has more than one line or {MaxBytes} bytes, and nothing was changed",
                "give only the password there"
            );
    }
}
