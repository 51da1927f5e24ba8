using System.CommandLine;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map find</c>, which looks records up in an index.</summary>
internal static class FindCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "find",
            "List the records that have a value in an index; exit code 3 when none has, 8 when some lack the indexed member"
        );
        Argument<string> name = command.Argument<string>("index", "the index's name");
        Argument<string> value = command.Argument<string>(
            "value",
            "the indexed value; for a tuple, its first parts or all"
        );
        Option<long?> limit = command.LimitOption();
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            long? max = OptionValues.Positive(parsed, limit);
            MapState state = await map.RequireStateAsync();
            StoredIndex index = map.RequireIndex(state, parsed.GetRequiredValue(name));
            IndexDefinition definition = RequireBuilt(map, index);
            IndexSearch search = new(map.Keys, index);
            RangeQuery query = QueryFor(search, parsed.GetRequiredValue(value), state.Revision);
            long count = await map.Session.Client.ReadAsync(store =>
                new RecordPrinter(map, store).PrintAsync(
                    search.ReadAsync(store, query, map.Token).Select(match => match.Record),
                    max,
                    new RecordListOutput(state.Revision.Number, More: false)
                )
            );
            if (
                await map.Session.Client.ReadAsync(store => search.DescribeUnknownAsync(store, map.Token)) is
                { } lacking
            )
            {
                throw Incomplete(map, lacking);
            }

            if (count == 0)
            {
                map.Session.Note($"No record has this value. The index holds this: {definition}");
            }

            return count == 0 ? ExitCode.NotFound : ExitCode.Ok;
        });
    }

    private static IndexDefinition RequireBuilt(MapSession map, StoredIndex index) =>
        index is { IsBuilt: true, Definition: { } definition }
            ? definition
            : throw new CommandException(
                ExitCode.Failure,
                $"the index {index.Name} is not built yet, so it may lack any record",
                $"wait for its build, or search all values with grep in the output of: loom map records {ShellWord.Of(map.Name)}",
                LoomError.NameOf(LoomErrorCode.IndexNotBuilt)
            );

    private static CommandException Incomplete(MapSession map, string lacking) =>
        new(
            ExitCode.Warning,
            $"the result may be incomplete. {lacking}",
            $"search all values with grep in the output of: loom map records {ShellWord.Of(map.Name)}"
        );

    private static RangeQuery QueryFor(IndexSearch search, string value, Revision revision)
    {
        try
        {
            return search.QueryFor(value, revision);
        }
        catch (IndexValueException wrong)
        {
            bool hasQuotes = wrong.Fix.Contains('"', StringComparison.Ordinal);
            throw CommandException.Usage(
                wrong.Message,
                hasQuotes ? $"{wrong.Fix} (in a shell, with single quotes around it all)" : wrong.Fix
            );
        }
    }
}
