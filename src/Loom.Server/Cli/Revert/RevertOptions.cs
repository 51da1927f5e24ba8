using System.CommandLine;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Data;

namespace Loom.Server.Cli.Revert;

/// <summary>The arguments and options of <c>loom revert</c>.</summary>
internal sealed class RevertOptions
{
    private readonly RangeArguments range = new();
    private readonly Option<bool> isMap;
    private readonly Option<bool> deletes;
    private readonly Option<string?> later;
    private readonly Option<string?> outside;
    private readonly Option<bool> split;

    public RevertOptions(Command command)
    {
        range.AddTo(command);
        isMap = command.Flag("--map", "KEY is the name of a map, and END is the key of one of its records");
        command.AddOptions([.. Good.Both, .. End.Both]);
        deletes = command.Flag("--deletes", "undo only the deletes of that time, and keep its puts");
        later = command.Option<string?>("--later", "what to do with later transactions that wrote the same keys");
        later.AcceptOnlyFromAmong("keep", "revert");
        outside = command.Option<string?>("--outside", "what to do with other keys that the same transactions wrote");
        outside.AcceptOnlyFromAmong("keep", "revert");
        split = command.Flag("--split", "revert each key on its own, even if that is a part of a transaction");
        Backup = command.Option<string?>(
            "--backup",
            "read from this archive or backup: a folder, a file or an s3:// URL",
            helpName: "place"
        );
        BackupKey = new BackupKeyOption(command);
        WithErased = command.Flag("--with-erased", "go back to a state that is older than the last loom erase");
        List = command.Flag("--list", "show each key of the plan, and not only the first ten of each kind");
        DryRun = command.Flag("--dry-run", "only show the changes");
        Yes = command.Flag("--yes", "do not ask");
    }

    public MomentOptions Good { get; } = new("--at", "--rev", "the {0} to go back to, before the mistake");

    public MomentOptions End { get; } = new("--until", "--until-rev", "keep what was written after this {0} [now]");

    public Option<string?> Backup { get; }

    public BackupKeyOption BackupKey { get; }

    public Option<bool> WithErased { get; }

    public Option<bool> List { get; }

    public Option<bool> DryRun { get; }

    public Option<bool> Yes { get; }

    /// <summary>Returns the words of the command line that name the keys.</summary>
    public string Words(ParseResult parsed) => range.Words(parsed) + (parsed.GetValue(isMap) ? " --map" : "");

    /// <summary>Returns the choice for outside keys as words to append, so that an undo covers the same keys.</summary>
    public string OutsideWords(ParseResult parsed) =>
        parsed.GetValue(outside) is { } choice ? $" --outside {choice}" : "";

    public RevertScope Scope(ParseResult parsed) =>
        NamedKeys(parsed) with
        {
            OnlyDeletes = parsed.GetValue(deletes),
            Later = ChoiceOf(parsed.GetValue(later)),
            Outside = ChoiceOf(parsed.GetValue(outside)),
            Splits = parsed.GetValue(split),
        };

    private static RevertChoice ChoiceOf(string? word) =>
        word is null ? RevertChoice.NotMade : Enum.Parse<RevertChoice>(word, ignoreCase: true);

    private RevertScope NamedKeys(ParseResult parsed)
    {
        if (!parsed.GetValue(isMap))
        {
            KeyRange keys = range.Read(parsed);
            return new(keys, [keys]);
        }

        if (range.IsOpen(parsed))
        {
            throw CommandException.Usage("--map goes with a name, and not with a range", "leave one out");
        }

        (string name, string? record) = range.Arguments(parsed);
        MapKeys map = new(name);
        KeyRange[] ranges = record is null
            ? [map.Records]
            : [.. RecordKeyText.Readings(record).Select(id => KeyRange.Single(map.Record(id)))];
        return new(ranges is [var only] ? only : map.Records, ranges);
    }
}
