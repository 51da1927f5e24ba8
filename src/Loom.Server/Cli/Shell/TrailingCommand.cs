using System.CommandLine;
using System.CommandLine.Parsing;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Parses the user's command that follows <c>--</c>. The dashes are required, because loom would otherwise take that
/// command's options for its own.
/// </summary>
internal sealed class TrailingCommand(string help)
{
    private readonly Argument<string[]> words = new("command")
    {
        Arity = ArgumentArity.ZeroOrMore,
        Description = "after --: a program and its arguments; it " + help,
    };

    public void AddTo(Command command) => command.Arguments.Add(words);

    /// <summary>
    /// Splits a command line at <c>--</c>. Returns loom's own arguments before it, of which there must be from one to
    /// <paramref name="most"/>, and the user's command after it, if there is one.
    /// </summary>
    /// <exception cref="CommandException">There are too few or too many arguments, or the program does not
    /// exist.</exception>
    public static (string[] Own, Executable? Program) Read(ParseResult parsed, int most, string usage)
    {
        string[] after = [.. parsed.Tokens.SkipWhile(t => t.Type != TokenType.DoubleDash).Skip(1).Select(t => t.Value)];
        string[] own =
        [
            .. parsed
                .CommandResult.Children.OfType<ArgumentResult>()
                .SelectMany(argument => argument.Tokens.Select(token => token.Value))
                .SkipLast(after.Length),
        ];
        string? problem =
            own.Length == 0 ? "an argument is missing before --"
            : own.Length > most ? $"'{own[most]}' is one argument too many"
            : after.Length == 0 && parsed.Tokens.Any(t => t.Type == TokenType.DoubleDash) ? "no command follows --"
            : null;
        return problem is null
            ? (own, after.Length == 0 ? null : Executable.Find(after))
            : throw CommandException.Usage(problem, $"write: {usage}");
    }
}
