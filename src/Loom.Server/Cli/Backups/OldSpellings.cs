using System.CommandLine;
using Loom.Store.Options;

namespace Loom.Server.Cli.Backups;

/// <summary>Keeps scripts working that say <c>loom backup FILE</c> or <c>loom backups …</c>.</summary>
internal static class OldSpellings
{
    private static readonly string[] LikelyVerbs = ["help", "ls", "create", "show"];

    /// <summary>The arguments in today's spelling, and a warning. Null: they are not in an old one.</summary>
    public static (string[] Arguments, string Warning)? Translate(
        RootCommand root,
        IReadOnlyList<string> arguments,
        ParseResult parsed
    )
    {
        Command command = parsed.CommandResult.Command;
        if (command == root && parsed.UnmatchedTokens is ["backups", ..])
        {
            return Replace(root, arguments, "backups", [BackupCommands.Name]) is { } renamed
                ? (renamed, "warning: loom backups is now loom backup")
                : null;
        }

        if (
            command.Name != BackupCommands.Name
            || Replace(root, arguments, command.Name, [command.Name, "save"]) is not { } saving
        )
        {
            return null;
        }

        // A mistyped command must not write all data to a file of its name.
        return
            root.Parse(saving).CommandResult.Tokens is [{ Value: var file }]
            && Spelling.Nearest(file, command.Subcommands.Select(verb => verb.Name)) is null
            && !LikelyVerbs.Concat(root.Subcommands.Select(verb => verb.Name)).Contains(file)
            ? (saving, "warning: loom backup FILE is now loom backup save FILE")
            : null;
    }

    /// <summary>Replaces the word where it is the command. Before that it may be the value of an option.</summary>
    private static string[]? Replace(RootCommand root, IReadOnlyList<string> arguments, string word, string[] by) =>
        Enumerable
            .Range(0, arguments.Count)
            .Where(at =>
                arguments[at] == word && root.Parse([.. arguments.Take(at), by[0]]).CommandResult.Command != root
            )
            .Select(at => (string[])[.. arguments.Take(at), .. by, .. arguments.Skip(at + 1)])
            .FirstOrDefault();
}
