using System.CommandLine;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary><c>loom diff</c>: how the values of a key or a range differ between two revisions.</summary>
internal sealed class DiffCommand
{
    // This limit is only for -o json, because no other format holds all changes in memory at once.
    private const long MaxJsonBytes = 256 * 1024 * 1024;

    private readonly RangeArguments range = new();
    private readonly MomentOptions from = new("--since", "--from", "the older {0} [for one key: before its last put]");
    private readonly MomentOptions to = new("--until", "--to", "the newer {0} [now]");
    private readonly Option<bool> keysOnly = new("--keys-only") { Description = "only say which keys differ" };
    private readonly Option<bool> exitCode = new("--exit-code") { Description = "exit code 4 if a key differs" };

    public static Command Create(CommandLineOptions common)
    {
        DiffCommand diff = new();
        Command command = new("diff", "Show how a key or a range differs between two revisions");
        command.AddOptions([.. diff.from.Both, .. diff.to.Both, diff.keysOnly, diff.exitCode]);
        diff.range.AddTo(command);
        return common.SetAction(command, diff.RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CommandSession session)
    {
        KeyRange keys = range.Read(parsed);
        (long older, long newer) = await RevisionsAsync(parsed, session, keys.Start, isRange: !keys.IsSingle);
        bool brief = parsed.GetValue(keysOnly);
        List<KeyChange> held = [];
        long bytes = 0;
        bool differs = false;
        await foreach (KeyChange change in KeyChange.FindAsync(session.Client, keys, older, newer))
        {
            differs = true;
            if (session.Data.Mode != OutputMode.Json)
            {
                Write(session, change, older, newer, brief);
                continue;
            }

            held.Add(change);
            bytes += KeyChange.BytesOf(change.Before) + KeyChange.BytesOf(change.After);
            if (bytes > MaxJsonBytes)
            {
                throw CommandException.Failure("the changes exceed 256 MiB", "write -o jsonl");
            }
        }

        if (session.Data.Mode == OutputMode.Json)
        {
            session.Data.Json(new DiffOutput(older, newer, held.Select(change => new DifferenceOutput(change, brief))));
        }

        if (!differs)
        {
            session.Note($"note: no value differs between the revisions {older} and {newer}");
            if (keys.IsSingle && (await session.Client.RangeAsync(new RangeQuery(keys))).TotalCount == 0)
            {
                session.Note("note: this key does not exist. For a map, or all keys that begin so, add --prefix");
            }
        }

        return differs && parsed.GetValue(exitCode) ? ExitCode.CompareFailed : ExitCode.Ok;
    }

    private async Task<(long From, long To)> RevisionsAsync(
        ParseResult parsed,
        CommandSession session,
        ReadOnlyMemory<byte> key,
        bool isRange
    )
    {
        long? older = await from.ReadAsync(parsed, session);
        long? newer = await to.ReadAsync(parsed, session);
        if (older is null && isRange)
        {
            throw CommandException.Usage(
                "a range needs --from",
                "write the older revision or its time: --from 42, or --since -1h"
            );
        }

        RangeResult now = await session.Client.RangeAsync(
            new RangeQuery(KeyRange.Single(key)) { Revision = new Revision(newer ?? 0), KeysOnly = true }
        );
        older ??=
            now.KeyValues.Count > 0
                ? now.KeyValues[0].ModRevision.Number - 1
                : throw new CommandException(
                    ExitCode.NotFound,
                    $"the key {DataWriter.Printable(key)} does not exist",
                    "name the older revision with --from; loom history KEY lists the revisions"
                );
        return (older.Value, newer ?? now.Revision.Number);
    }

    private static void Write(CommandSession session, KeyChange change, long older, long newer, bool brief)
    {
        string key = DataWriter.Printable(change.Key);
        if (session.Data.IsJson)
        {
            session.Data.Json(new DifferenceOutput(change, brief));
            return;
        }

        if (brief)
        {
            session.Data.Line($"{change.Kind}\t{key}");
            return;
        }

        session.Data.Line($"--- {key}\trevision {older}{(change.Before is null ? ", absent" : "")}");
        session.Data.Line($"+++ {key}\trevision {newer}{(change.After is null ? ", absent" : "")}");
        bool hasColours =
            session.Context.IsTerminal
            && session.Data.Mode == OutputMode.Table
            && session.Context.Environment["NO_COLOR"] is not string { Length: > 0 };
        foreach (string line in UnifiedDiff.Of(change.Before?.Value ?? default, change.After?.Value ?? default))
        {
            session.Data.StyledLine(
                hasColours && line[0] is '-' or '+' ? $"\e[{(line[0] == '-' ? 31 : 32)}m{line}\e[0m" : line
            );
        }
    }
}
