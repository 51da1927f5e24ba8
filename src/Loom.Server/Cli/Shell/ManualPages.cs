using System.CommandLine;
using System.Globalization;
using Loom.Platform;
using Loom.Server.Configuration;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Generates one man page for each command, from the tree of commands that parses the command line, and from
/// <see cref="SettingTable"/>.
/// </summary>
internal sealed class ManualPages(Command root, string date)
{
    private const string Program = "loom";

    /// <summary>Returns the file name and the text of each page. All pages belong to section 1.</summary>
    public IEnumerable<(string File, string Text)> All() => Pages(root, Program, []);

    private static string PageOf(string path) => path.Replace(' ', '-');

    /// <summary>Returns the first sentence of a command's description.</summary>
    private static string Summary(Command command) =>
        (command.Description ?? "").Split([". ", "; ", " (", "\n"], StringSplitOptions.None)[0];

    private static string Synopsis(Command command, string path)
    {
        IEnumerable<string> arguments = command
            .Arguments.Where(argument => !argument.Hidden)
            .Select(argument =>
            {
                string name = NameOf(argument) + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
                return argument.Arity.MinimumNumberOfValues == 0 ? $" [{name}]" : $" {name}";
            });
        string verb =
            command.Subcommands.Count == 0 ? ""
            : command.Action is null ? " COMMAND"
            : " [COMMAND]";
        return $"{path}{verb} [OPTION]...{string.Concat(arguments)}";
    }

    private static string NameOf(Argument argument) => (argument.HelpName ?? argument.Name).ToUpperInvariant();

    private static void Items(Roff page, string title, IEnumerable<(string Term, string Value, string? Text)> items)
    {
        bool isFirst = true;
        foreach ((string term, string value, string? text) in items)
        {
            if (isFirst)
            {
                page.Section(title);
                isFirst = false;
            }

            page.Item(term, value, text ?? "");
        }
    }

    private static (string, string, string?) Describe(Option option)
    {
        bool takesValue = option.ValueType != typeof(bool) && option.Arity.MaximumNumberOfValues > 0;
        string names = string.Join(", ", option.Aliases.Where(alias => alias.StartsWith('-')).Prepend(option.Name));
        string byDefault =
            takesValue
            && option.HasDefaultValue
            && option.GetDefaultValue() is (string { Length: > 0 } or IFormattable) and var value
                ? string.Create(CultureInfo.InvariantCulture, $" [default: {value}]")
                : "";
        return (
            names,
            takesValue ? option.HelpName ?? "value" : "",
            option.Description + byDefault + (option.Required ? " [required]" : "")
        );
    }

    private static (string, string, string?) Describe(Setting setting) =>
        (
            "--" + setting.Name,
            setting.Kind == SettingKind.Boolean ? "" : setting.Kind.ToString().ToLowerInvariant(),
            setting.Help
                + (setting.Default.Length > 0 ? $" [default: {setting.Default}]" : "")
                + (setting.Bounds.Length > 0 ? $" [allowed: {setting.Bounds}]" : "")
        );

    private static void WriteServe(Roff page)
    {
        page.Section("DESCRIPTION");
        page.Paragraph("With no option, the node is a cluster of one on 127.0.0.1:2379, with its data in ./loom-data.");
        page.Paragraph(
            "Each setting is a flag (--data-dir), a variable (LOOM_DATA_DIR, then ETCD_DATA_DIR) or a key in --config-file. The first of these wins."
        );
        page.Paragraph(ServeCommand.CheckHelp);
        page.Paragraph("On SIGTERM the node transfers leadership, finishes the calls that it has taken, and ends.");
        Items(page, "SETTINGS", SettingTable.All.Where(s => s.Use == SettingUse.Works).Select(Describe));
        Items(
            page,
            "FILES",
            [
                ("/etc/loom/loom.yaml", "", "The settings of loom.service, in the Debian package."),
                ("/var/lib/loom", "", "The data of loom.service. Removing or purging the package keeps it."),
            ]
        );
    }

    private IEnumerable<(string, string)> Pages(Command command, string path, string[] above) =>
        command
            .Subcommands.Where(below => !below.Hidden)
            .SelectMany(below => Pages(below, $"{path} {below.Name}", [.. above, path]))
            .Prepend((PageOf(path) + ".1", Page(command, path, above)));

    private string Page(Command command, string path, string[] above)
    {
        string description = command.Description ?? "";
        Roff page = new(PageOf(path), date, $"Loom {NodeVersion.Text}", Summary(command));
        page.Section("SYNOPSIS");
        page.Paragraph(Synopsis(command, path));
        if (path == Program + " serve")
        {
            // loom serve has a parser of its own, and takes none of the common options.
            WriteServe(page);
        }
        else
        {
            page.Section("DESCRIPTION");
            page.Paragraph(description);
            WriteParts(page, command, path);
        }

        if (command == root)
        {
            Items(page, "EXIT STATUS", ExplainCommand.ExitCodes.Select(exit => (exit.Code, "", (string?)exit.Cause)));
        }
        else
        {
            page.Section("SEE ALSO");
            page.Paragraph(string.Join(", ", above.Select(parent => PageOf(parent) + "(1)")));
            page.Paragraph("loom(1) lists the exit codes, and the options that all client commands take.");
        }

        return page.ToString();
    }

    private static void WriteParts(Roff page, Command command, string path)
    {
        Items(
            page,
            "COMMANDS",
            command
                .Subcommands.Where(c => !c.Hidden)
                .Select(c => ($"{PageOf(path)}-{c.Name}(1)", "", (string?)Summary(c)))
        );
        Items(page, "ARGUMENTS", command.Arguments.Where(a => !a.Hidden).Select(a => (NameOf(a), "", a.Description)));
        Items(page, "OPTIONS", command.Options.Where(o => !o.Hidden).Select(Describe));
    }
}
