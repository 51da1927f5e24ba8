using System.Text;

namespace Loom.Server.Cli.Security;

/// <summary>Reads the new password for a user. <c>--password</c> is a different one: that of the caller.</summary>
internal static class NewPassword
{
    private const int MaxBytes = 4096;

    /// <summary>
    /// Returns the new password. On a terminal it asks twice, and otherwise it reads the only line of standard input.
    /// </summary>
    /// <exception cref="CommandException">The password is empty or too long, or the two entries differ.</exception>
    public static string Read(CommandSession session, string user)
    {
        // Create the client now, because it may ask for the caller's own password, and that prompt should come first.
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
