using System.CommandLine;
using System.Globalization;
using Loom.AspNetCore.Records;
using Loom.Core.Records;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map find</c>, which runs a query as an application does.</summary>
internal static class FindCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "find",
            "List or count the records that meet a condition; exit code 3 when the list is empty, 8 when only the application can evaluate some records"
        );
        Option<string?> where = command.Option<string?>(
            "--where",
            "a condition as in C#, such as 'City == \"Oslo\" && Age >= 18'",
            "CONDITION"
        );
        Option<string?> orderBy = command.Option<string?>(
            "--order-by",
            "the sort, such as 'Age desc, Name'; by default the order of the keys",
            "MEMBERS"
        );
        Option<long?> limit = command.LimitOption();
        Option<bool> count = command.Flag("--count", "only the number of records");
        Option<bool> explain = command.Flag(
            "--explain",
            "run the query, and show only its index, how many records it has read, and which index would help"
        );
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            long? max = OptionValues.Positive(parsed, limit);
            MapState state = await map.RequireStateAsync();
            WrittenQuery query = Parse(state, parsed.GetValue(where), parsed.GetValue(orderBy));
            StoreQuery limited = query.Query with { Take = max is null ? null : Math.Min(max.Value, int.MaxValue) };
            bool isEmpty = false;
            try
            {
                if (parsed.GetValue(count) || parsed.GetValue(explain))
                {
                    await SummarizeAsync(map, query, limited, parsed.GetValue(count), parsed.GetValue(explain));
                }
                else
                {
                    isEmpty = await ListAsync(map, query, limited, state.Revision) == 0;
                }
            }
            catch (ArithmeticException failure)
            {
                throw CommandException.Usage(failure.Message.TrimEnd('.'), "change the query, and run it again");
            }

            if (query.VersionNote is { } note)
            {
                map.Session.Note(note);
            }

            if (query.LeftOut is { } leftOut)
            {
                throw new CommandException(
                    ExitCode.Warning,
                    $"the result may be incomplete. {leftOut}",
                    $"look at each with: loom map get {ShellWord.Of(map.Name)} KEY"
                );
            }

            if (isEmpty)
            {
                map.Session.Note("No record matches.");
            }

            return isEmpty ? ExitCode.NotFound : ExitCode.Ok;
        });
    }

    private static WrittenQuery Parse(MapState state, string? filter, string? order)
    {
        try
        {
            return new(state, filter, order);
        }
        catch (QueryTextException wrong)
        {
            throw CommandException.Usage(wrong.Message, wrong.Fix);
        }
    }

    private static Task<long> ListAsync(MapSession map, WrittenQuery query, StoreQuery limited, Revision revision) =>
        map.Session.Client.ReadAsync(async store =>
        {
            // One more record tells the printer that there are more.
            using QueryRun run = query.Start(store);
            return await new RecordPrinter(map, store).PrintAsync(
                run.RowsAsync(limited with { Take = limited.Take + 1 }, mayStopEarly: true, map.Token)
                    .Select(row => row.Record!),
                limited.Take,
                new RecordListOutput(revision.Number, More: false)
            );
        });

    private static async Task SummarizeAsync(
        MapSession map,
        WrittenQuery query,
        StoreQuery limited,
        bool counts,
        bool explains
    )
    {
        (long count, Revision revision, QueryExplanation how) = await map.Session.Client.ReadAsync(async store =>
        {
            using QueryRun run = query.Start(store);
            long rows = counts
                ? await run.CountAsync(limited, map.Token)
                : await run.RowsAsync(limited, mayStopEarly: false, map.Token).LongCountAsync(map.Token);
            return (rows, run.Reads.Revision, run.Explain());
        });
        if (!explains)
        {
            map.Session.Data.LineOrJson(Digits(count), new RecordCountOutput(revision.Number, count));
            return;
        }

        map.Session.Data.Facts(
            new ExplanationOutput(how.IndexName, how.RecordsRead, how.RecordsUsed, how.SortsInMemory, how.Advice),
            ("index", how.IndexName ?? "none"),
            ("read", Digits(how.RecordsRead)),
            ("used", Digits(how.RecordsUsed)),
            ("sort", how.SortsInMemory ? "in memory" : null),
            ("advice", how.Advice)
        );

        static string Digits(long number) => number.ToString(CultureInfo.InvariantCulture);
    }
}
