using System.CommandLine;
using Loom.Server.Cli.Backups;

namespace Loom.Server.Cli;

/// <summary>Keeps scripts working that spell a command as an older loom did, or as etcdctl does.</summary>
internal static class OldSpellings
{
    /// <summary>The command above the verb, which is empty for <c>loom</c> itself; the old verb; today's.</summary>
    private static readonly (string Group, string Old, string Today)[] Verbs =
    [
        ("", "backups", BackupCommands.Name),
        ("", "compaction", "compact"),
        ("user", "get", "show"),
        ("user", "delete", "remove"),
        ("user", "grant-role", "grant"),
        ("user", "revoke-role", "revoke"),
        ("role", "get", "show"),
        ("role", "delete", "remove"),
        ("role", "grant-permission", "grant"),
        ("role", "revoke-permission", "revoke"),
    ];

    /// <summary>The arguments in today's spelling, and a warning. Null: they are not in an old one.</summary>
    public static (string[] Arguments, string Warning)? Translate(
        RootCommand root,
        IReadOnlyList<string> arguments,
        ParseResult parsed
    )
    {
        Command command = parsed.CommandResult.Command;
        string group = command == root ? "" : command.Name;
        foreach ((_, string old, string today) in Verbs.Where(verb => verb.Group == group))
        {
            if (
                parsed.UnmatchedTokens is [var first, ..]
                && first == old
                && Replace(root, arguments, old, [today], command) is { } renamed
            )
            {
                string start = $"loom {group}".TrimEnd();
                return (renamed, $"warning: {start} {old} is now {start} {today}");
            }
        }

        if (
            command.Name != BackupCommands.Name
            || Replace(root, arguments, command.Name, [command.Name, "save"], root) is not { } saving
        )
        {
            return null;
        }

        // A mistyped or guessed command must not write all data to a file of its name.
        return
            root.Parse(saving).CommandResult.Tokens is [{ Value: var file }]
            && (file == "-" || file.AsSpan().ContainsAny('.', '/', Path.DirectorySeparatorChar))
            ? (saving, "warning: loom backup FILE is now loom backup save FILE")
            : null;
    }

    /// <summary>Replaces the word where it is a verb of the group. Before that it may be the value of an option.</summary>
    private static string[]? Replace(
        RootCommand root,
        IReadOnlyList<string> arguments,
        string word,
        string[] by,
        Command group
    ) =>
        Enumerable
            .Range(0, arguments.Count)
            .Where(at =>
                arguments[at] == word
                && group.Subcommands.Contains(root.Parse([.. arguments.Take(at), by[0]]).CommandResult.Command)
            )
            .Select(at => (string[])[.. arguments.Take(at), .. by, .. arguments.Skip(at + 1)])
            .FirstOrDefault();
}
