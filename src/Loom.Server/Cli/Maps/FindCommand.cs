using System.CommandLine;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Platform;
using Loom.Server.Errors;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map find</c>, which looks records up in an index.</summary>
internal static class FindCommand
{
    private const int FirstPageRecords = 256;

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
            KeyRange entries = map.Keys.Entries(index.Id, StoredValue(definition, parsed.GetRequiredValue(value)));
            long count = await map.Session.Client.ReadAsync(store =>
                new RecordPrinter(map, store).PrintAsync(
                    MatchesAsync(map, store, index, entries, state.Revision),
                    max,
                    new RecordListOutput(state.Revision.Number, More: false)
                )
            );
            if (await map.Session.Client.ReadAsync(store => map.DescribeUnknownAsync(store, index)) is { } lacking)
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

    private static IAsyncEnumerable<KeyValue> MatchesAsync(
        MapSession map,
        ILoomStore store,
        StoredIndex index,
        KeyRange entries,
        Revision revision
    )
    {
        // An operator who looks for a damaged record needs the partial result, which the exit code then marks as such.
        RangeSource source = index.UnknownRecords > 0 ? RangeSource.IndexAsIs : RangeSource.Index;
        RangeQuery query = new(entries)
        {
            Source = source,
            Revision = revision,
            Limit = FirstPageRecords,
        };
        return Scan.PairsAsync(new(store), query, map.Token)
            .Select(entry => entry with { Key = map.Keys.Record(index.Definition.Split(entry.Key).Id.Span) });
    }

    /// <summary>
    /// Encodes a value that the user has written as the index stores it. The index's definition names the type of each
    /// part, so the text is not ambiguous.
    /// </summary>
    private static byte[] StoredValue(IndexDefinition index, string text)
    {
        string[] forms = index.Type.Split(", ");
        if (forms is [string form])
        {
            return StoredPart(index, form, text);
        }

        List<KeyWord> words;
        try
        {
            words = KeyWords.Split(text);
        }
        catch (FormatException broken)
        {
            throw CommandException.Usage(
                $"in the value {text}, {broken.Message}",
                "write a tuple like this: '\"Doe, Ann\",42'"
            );
        }

        return words.Count > forms.Length
            ? throw CommandException.Usage(
                $"the value has {words.Count} parts, and the index {index.Name} has {forms.Length} ({index.Type})",
                "put a part with a comma into double quotes: '\"Doe, Ann\",42'"
            )
            : KeyWords.Join(
                words.Select(
                    (word, i) =>
                        word is { IsQuoted: false, Text: "null" }
                            ? Encoding.UTF8.GetBytes(KeyPart.Null)
                            : StoredPart(index, forms[i], word.Text)
                )
            );
    }

    private static byte[] StoredPart(IndexDefinition index, string form, string text) =>
        Encoding.UTF8.GetBytes(
            KeyPartText.Parse(form, text)
                ?? throw CommandException.Usage(
                    $"'{text}' is no {form}, which the index {index.Name} has there",
                    $"write it like this: {KeyPartText.Example(form)}"
                )
        );
}
