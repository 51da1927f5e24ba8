using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Platform;
using Loom.Server.Cli.Revert;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>Defines <c>loom put</c>, <c>loom get</c> and <c>loom del</c>.</summary>
internal static class KvCommands
{
    private const int LargeDelete = 100;

    public static Command Put(CommandLineOptions common)
    {
        KvOptions.Put options = new();
        Command command = new("put", "Put a value");
        options.AddTo(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            PutOperation put = options.Operation(parsed, session.ReadInput);
            PutResult response = await PutAsync(session, put);
            if (session.Data.IsJson)
            {
                session.Data.Json(new PutOutput(response.Revision.Number, PairOutput.OrNull(response.Previous)));
            }
            else
            {
                session.Data.Line($"OK\t{response.Revision.Number}");
                WritePairs(session.Data, response.Previous is { } previous ? [previous] : []);
            }

            return ExitCode.Ok;
        });
    }

    public static Command Get(CommandLineOptions common)
    {
        KvOptions.Get options = new();
        Option<bool> valueOnly = new("--value-only")
        {
            Description = "only the value's bytes",
            Aliases = { "--print-value-only" },
        };
        Command command = new("get", "Get a key or a range; exit code 3 when a single key does not exist");
        options.AddTo(command);
        Option<string?> at = MomentOptions.TimeOption("--at", "at this {0}");
        command.AddOptions(at, valueOnly);
        return common.SetAction(command, async (parsed, session) =>
        {
            RangeQuery request = options.Query(parsed);
            if (parsed.GetValue(at) is { } time)
            {
                request =
                    request.Revision.Number == 0
                        ? request with
                        {
                            Revision = await session.Client.ReadAsync(store =>
                                MomentOptions.RevisionAtAsync(store, at.Name, time, session.CancellationToken)
                            ),
                        }
                        : throw CommandException.Usage("--at and --rev exclude each other", "leave one out");
            }

            RangeResult response = await session.Client.RangeAsync(request, options.Consistency(parsed));
            WriteRange(session.Data, request, response, parsed.GetValue(valueOnly));
            if (request.Range.IsSingle && response.TotalCount == 0 && !request.CountOnly)
            {
                session.Note($"not found: {DataWriter.Printable(request.Range.Start)}");
                if (MapSearch.OfRecord(request.Range.Start) is not null)
                {
                    session.Note("For a record of a map, use: loom map get MAP KEY");
                }

                return ExitCode.NotFound;
            }

            return ExitCode.Ok;
        });
    }

    public static Command Delete(CommandLineOptions common)
    {
        KvOptions.Delete options = new();
        Command command = new("del", "Delete a key or a range; shows how many keys were deleted");
        options.AddTo(command);
        Option<bool> yes = command.Flag(
            "--yes",
            $"on a terminal, do not ask before deleting {LargeDelete} keys or more"
        );
        Option<bool> noUndo = command.Flag(UndoReach.Flag, UndoReach.FlagHelp);
        return common.SetAction(command, async (parsed, session) =>
        {
            DeleteOperation delete = options.Operation(parsed);
            bool offersUndo = !delete.Range.IsSingle && !parsed.GetValue(noUndo);
            string source = offersUndo ? await UndoReach.RequireAsync(session, delete.Range) : "";
            if (!parsed.GetValue(yes) && session.Context.Ask is { } ask && !delete.Range.IsSingle)
            {
                await ConfirmAsync(session, delete.Range, ask);
            }

            (DeleteResult response, long firstRevision) = await session.Client.WriteAsync(store =>
                RangeDelete.RunAsync(store, delete, session)
            );
            WriteDeleted(session.Data, response, delete.IncludePrevious);
            if (!delete.Range.IsSingle)
            {
                await RangeDelete.NoteKeptCatalogAsync(session, delete.Range);
            }

            if (offersUndo && response.DeletedCount > 1)
            {
                string undo = RevertCommand.LineFor(options.Words(parsed), firstRevision - 1, response.Revision.Number);

                // Between the steps of a large delete, others may have put keys, which its undo must keep.
                string only = firstRevision < response.Revision.Number ? " --deletes" : "";
                session.Note($"note: to undo this: {undo}{only}{source}{common.ConnectionWords(parsed)}");
            }

            return ExitCode.Ok;
        });
    }

    private static void WriteDeleted(DataWriter data, DeleteResult response, bool withPrevious)
    {
        if (data.IsJson)
        {
            data.Json(
                new DeleteOutput(
                    response.Revision.Number,
                    response.DeletedCount,
                    withPrevious ? response.Previous.Select(pair => PairOutput.Of(pair)) : null
                )
            );
        }
        else
        {
            data.Line(response.DeletedCount.ToString(CultureInfo.InvariantCulture));
            WritePairs(data, response.Previous);
        }
    }

    private static async Task ConfirmAsync(CommandSession session, KeyRange range, Func<string, bool> ask)
    {
        long count;
        try
        {
            count = (await session.Client.RangeAsync(new RangeQuery(range) { CountOnly = true })).TotalCount;
        }
        catch (CommandException refusal) when (refusal.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied))
        {
            // A user may have the right to delete keys, but not to count them. Then we delete without asking.
            return;
        }

        if (count >= LargeDelete && !ask($"Delete {count} keys?"))
        {
            throw CommandException.Failure("nothing was deleted", "answer y, or add --yes");
        }
    }

    private static async Task<PutResult> PutAsync(CommandSession session, PutOperation put)
    {
        try
        {
            return await session.Client.WriteAsync(store => store.PutAsync(put, session.CancellationToken));
        }
        catch (CommandException refusal)
            when (refusal.Code == LoomError.NameOf(LoomErrorCode.OutdatedMap) && MapSearch.OfRecord(put.Key) is { } map)
        {
            string name = Encoding.UTF8.GetString(map.Name.Span);
            throw new CommandException(
                refusal.ExitCode,
                $"the key is a record of the map {name}, and one of its indexes cannot read this value. Nothing was applied",
                $"write JSON whose members have the types that this shows: loom map indexes {ShellWord.Of(name)}",
                refusal.Code
            );
        }
    }

    private static void WriteRange(DataWriter data, RangeQuery request, RangeResult response, bool valueOnly)
    {
        if (valueOnly)
        {
            foreach (KeyValue pair in response.KeyValues)
            {
                data.Raw(pair.Value);
            }
        }
        else if (data.Mode == OutputMode.JsonLines && request.CountOnly)
        {
            data.Json(new CountOutput(response.TotalCount));
        }
        else if (data.IsJson)
        {
            data.JsonList(
                response.KeyValues.Select(pair => PairOutput.Of(pair, request.KeysOnly)),
                "kvs",
                new RangeOutput(response.Revision.Number, response.TotalCount, response.HasMore)
            );
        }
        else if (request.CountOnly)
        {
            data.Line(response.TotalCount.ToString(CultureInfo.InvariantCulture));
        }
        else if (request.KeysOnly && data.Mode == OutputMode.Plain)
        {
            foreach (KeyValue pair in response.KeyValues)
            {
                data.Line(DataWriter.Printable(pair.Key));
            }
        }
        else if (data.Mode == OutputMode.Plain)
        {
            WritePairs(data, response.KeyValues);
        }
        else if (response.KeyValues.Count > 0)
        {
            data.Table(
                ["KEY", "VALUE", "VERSION", "CREATED", "MODIFIED"],
                [
                    .. response.KeyValues.Select(p =>
                        (IReadOnlyList<string>)
                            [
                                DataWriter.Printable(p.Key),
                                DataWriter.Printable(p.Value),
                                Text(p.Version),
                                Text(p.CreateRevision.Number),
                                Text(p.ModRevision.Number),
                            ]
                    ),
                ]
            );
        }
    }

    private static void WritePairs(DataWriter data, IEnumerable<KeyValue> pairs)
    {
        foreach (KeyValue pair in pairs)
        {
            data.Line($"{DataWriter.Printable(pair.Key)}\t{DataWriter.Printable(pair.Value)}");
        }
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
