using System.CommandLine;
using System.CommandLine.Completions;
using Loom.Server.Configuration;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Handles <c>loom __complete WORD...</c>, which prints the completions of the last word, one <c>word TAB
/// description</c> per line. It never calls a member, so the Tab key never waits for a network.
/// </summary>
internal static class Candidates
{
    /// <summary>
    /// The first argument with which the scripts of <see cref="CompletionCommand"/> call <c>loom</c>.
    /// </summary>
    public const string Verb = "__complete";

    /// <summary>
    /// Prints the suggestions for Tab completion of the last word of a command line, one in each line.
    /// </summary>
    /// <param name="output">The writer that gets the lines.</param>
    /// <param name="root">The root of all commands.</param>
    /// <param name="words">The words after <c>loom</c>. The last one is being typed, and may be empty.</param>
    public static void Write(TextWriter output, Command root, string[] words)
    {
        string typed = words.Length > 0 ? words[^1] : "";
        foreach ((string word, string? help) in Find(root, [.. words.SkipLast(1)], typed))
        {
            if (word.StartsWith(typed, StringComparison.Ordinal))
            {
                output.Write($"{word}\t{help?.Split(';', '\n')[0]}\n");
            }
        }
    }

    private static IEnumerable<(string Word, string? Help)> Find(Command root, string[] before, string typed)
    {
        if (before is ["serve", ..])
        {
            // loom serve has a parser of its own, and none of the options of the client commands.
            return SettingTable
                .All.Where(setting => setting.Use == SettingUse.Works && typed.StartsWith('-'))
                .Select(setting => ("--" + setting.Name, (string?)setting.Help))
                .Concat(typed.StartsWith('-') ? [("--check", ServeCommand.CheckHelp)] : []);
        }

        if (before.Contains("--"))
        {
            return [];
        }

        (Command command, List<Option> options, Option? open, int arguments) = Walk(root, before);
        if (open is not null)
        {
            return Values(open, "");
        }

        if (typed.StartsWith('-'))
        {
            return typed.Split('=') is [string name, _] && Named(options, name) is { } option
                ? Values(option, name + "=")
                : options.Where(o => !o.Hidden).Select(o => (o.Name, o.Description));
        }

        return command.Subcommands.Count > 0
                ? command.Subcommands.Where(c => !c.Hidden).Select(c => (c.Name, c.Description))
            : arguments < command.Arguments.Count ? Values(command.Arguments[arguments], "")
            : [];
    }

    /// <summary>
    /// Finds out, for Tab completion, which subcommand the words that are already typed have reached, and what it
    /// expects next.
    /// </summary>
    /// <returns>The command, its options, the option that still lacks its value, and the number of arguments so
    /// far.</returns>
    private static (Command, List<Option>, Option?, int) Walk(Command command, string[] words)
    {
        List<Option> options = [.. command.Options];
        Option? open = null;
        int arguments = 0;
        foreach (string word in words)
        {
            if (open is not null)
            {
                open = null;
            }
            else if (word.StartsWith('-'))
            {
                open = Named(options, word) is { Arity.MinimumNumberOfValues: > 0 } option ? option : null;
            }
            else if (command.Subcommands.FirstOrDefault(c => c.Name == word || c.Aliases.Contains(word)) is { } next)
            {
                command = next;
                options = [.. next.Options, .. options.Where(o => o.Recursive)];
            }
            else
            {
                arguments++;
            }
        }

        return (command, options, open, arguments);
    }

    private static Option? Named(List<Option> options, string word) =>
        options.Find(option => option.Name == word || option.Aliases.Contains(word));

    /// <summary>
    /// Returns the possible values of an option or argument, each prefixed with <paramref name="start"/>. They are the
    /// choices that its help shows as <c>a|b|c</c>, or else its own completions.
    /// </summary>
    private static IEnumerable<(string, string?)> Values(Symbol symbol, string start) =>
        (
            symbol is Option { HelpName: { } choices } && choices.Contains('|', StringComparison.Ordinal)
                ? choices.Split('|')
                : symbol.GetCompletions(CompletionContext.Empty).Select(item => item.Label)
        ).Select(value => (start + value, (string?)null));
}
