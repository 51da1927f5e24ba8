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
    /// <summary>The number of records that one call fetches.</summary>
    private const int BatchRecords = 32;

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
                    MatchesAsync(map, store, index.Id, entries, state.Revision),
                    max,
                    new RecordListOutput(state.Revision.Number, More: false)
                )
            );
            RangeQuery unknown = new(map.Keys.Unknown(index.Id)) { Revision = state.Revision, Limit = 1 };
            RangeResult lacking = await map.Session.Client.ReadAsync(store =>
                store.RangeAsync(unknown, ReadConsistency.AtLeast(state.Revision), map.Token).AsTask()
            );
            if (lacking.TotalCount > 0)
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
                $"the index {index.Name} is not built, so it may lack any record, and only the application can build it",
                $"start the application, or search all values with grep in the output of: loom map records {ShellWord.Of(map.Name)}",
                LoomError.NameOf(LoomErrorCode.IndexNotBuilt)
            );

    private static CommandException Incomplete(MapSession map, RangeResult lacking) =>
        new(
            ExitCode.Warning,
            $"the result may be incomplete. {lacking.TotalCount} records lack an indexed member whose default only the application knows, such as {RecordKeyText.Show(lacking.KeyValues[0].Value.Span)}",
            $"search all values with grep in the output of: loom map records {ShellWord.Of(map.Name)}"
        );

    private static async IAsyncEnumerable<KeyValue> MatchesAsync(
        MapSession map,
        ILoomStore store,
        string index,
        KeyRange entries,
        Revision revision
    )
    {
        Reader reader = new(store);
        await foreach (KeyValue[] batch in map.ScanAsync(store, entries, revision).Chunk(BatchRecords))
        {
            KeyValue?[] records = await reader.GetManyAsync(
                batch.Select(entry => map.Keys.Record(entry.Value.Span)),
                revision,
                map.Token
            );
            foreach (KeyValue? record in records)
            {
                yield return record
                    ?? throw CommandException.Failure(
                        $"the index {index} has an entry whose record does not exist",
                        $"let the application build it anew, after: loom map drop-index {ShellWord.Of(map.Name)} {ShellWord.Of(index)}"
                    );
            }
        }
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
