using System.Collections;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>
/// The parts of the process that a command may use: its streams, its environment and its terminal. Tests pass their
/// own.
/// </summary>
internal sealed record CommandContext
{
    public required Stream Input { get; init; }

    public required TextWriter Output { get; init; }

    public required TextWriter Error { get; init; }

    public required IDictionary Environment { get; init; }

    /// <summary>Opens standard output for binary data. A command uses this or <see cref="Output"/>, not both.</summary>
    public Func<Stream> OpenBinaryOutput { get; init; } = Console.OpenStandardOutput;

    /// <summary>Whether standard output is a terminal, which gets tables and colours.</summary>
    public bool IsTerminal { get; init; }

    /// <summary>Whether standard input comes from a pipe or a file.</summary>
    public bool IsInputRedirected { get; init; }

    /// <summary>
    /// Prompts for a secret, which is not shown while it is typed. The function returns null if there is no user to
    /// ask.
    /// </summary>
    public Func<string, string?> AskSecret { get; init; } = static _ => null;

    /// <summary>
    /// Whether the process runs only this command. The command may then handle the process's signals and adopt its
    /// orphans.
    /// </summary>
    public bool OwnsProcess { get; init; }

    /// <summary>
    /// Returns the width of the terminal that shows standard error, or 0 if standard error goes elsewhere.
    /// </summary>
    public Func<int> ErrorColumns { get; init; } = static () => 0;

    /// <summary>
    /// Returns whether the reader of standard output has closed its end. .NET's console hides that from a writer.
    /// </summary>
    public Func<bool> IsOutputClosed { get; init; } = static () => false;

    /// <summary>
    /// Asks a person a question, and returns whether the answer is yes. It is null if there is no terminal.
    /// </summary>
    public Func<string, bool>? Ask { get; init; }

    public static CommandContext FromProcess() =>
        new()
        {
            Input = Console.OpenStandardInput(),

            // Use a buffered writer. Console.Out flushes at each write, which is too often for a range of a million
            // keys.
            Output = new StreamWriter(Console.OpenStandardOutput(), new System.Text.UTF8Encoding(false), 16 * 1024)
            {
                AutoFlush = !Console.IsOutputRedirected,
            },
            Error = Console.Error,
            Environment = System.Environment.GetEnvironmentVariables(),
            IsTerminal = !Console.IsOutputRedirected && System.Environment.GetEnvironmentVariable("TERM") != "dumb",
            IsInputRedirected = Console.IsInputRedirected,
            AskSecret = static prompt => Console.IsInputRedirected ? null : ReadSecret(prompt),
            Ask = Console.IsInputRedirected || Console.IsErrorRedirected ? null : ReadAnswer,
            OwnsProcess = true,
            ErrorColumns = static () =>
                Console.IsErrorRedirected || System.Environment.GetEnvironmentVariable("TERM") == "dumb" ? 0
                : !Console.IsOutputRedirected && Console.WindowWidth is > 0 and int width ? width
                : 80,
            IsOutputClosed = static () => NativeCalls.IsLinux && NativeCalls.IsBroken(1),
        };

    private static bool ReadAnswer(string question)
    {
        Console.Error.Write($"{TerminalText.Lines(question)} [y/N] ");
        return Console.ReadLine()?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    private static string ReadSecret(string prompt)
    {
        Console.Error.Write(prompt);
        System.Text.StringBuilder text = new();
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
        {
            if (key.Key != ConsoleKey.Backspace)
            {
                text.Append(key.KeyChar);
            }
            else if (text.Length > 0)
            {
                text.Length--;
            }
        }

        Console.Error.WriteLine();
        return text.ToString();
    }
}
