using System.CommandLine;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>
/// Runs <c>loom map import</c>. It compares each record with the stored one and writes only what differs, on the
/// condition that the stored one has not changed. So running it again continues an import that was interrupted.
/// </summary>
internal sealed class RecordImport(MapSession map, bool overwrites)
{
    // The records of a batch are read with one call, and written at the same time.
    private const int BatchRecords = 100;
    private const int BatchBytes = 4 << 20;
    private const int MaxNamedKeys = 20;

    private readonly Dictionary<Outcome, long> counts = Enum.GetValues<Outcome>().ToDictionary(one => one, _ => 0L);
    private readonly List<string> keptKeys = [];

    private enum Outcome
    {
        Written,
        Unchanged,
        Expired,

        /// <summary>
        /// The record was not imported, because the map has another value under its key, which stays.
        /// </summary>
        Kept,
    }

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "import",
            "Write the records of an export into a map; exit code 4 when it has kept existing records that differ"
        );
        Argument<string> file = command.Argument<string>(
            "file",
            "what loom map export has printed, or some of its records"
        );
        Option<bool> overwrite = command.Flag("--overwrite", "replace existing records that differ");
        return MapCommands.OnMap(common, command, (parsed, map) =>
            LocalFiles.RunAsync(() =>
                new RecordImport(map, parsed.GetValue(overwrite)).RunAsync(parsed.GetRequiredValue(file))
            )
        );
    }

    /// <summary>
    /// Checks a whole file of <c>loom map export</c> before anything is imported. Returns how many records it has, and
    /// whether one has a version above 1.
    /// </summary>
    private static (long Total, bool HasVersions) Check(FileStream file, string path, Action<ExportedMap> onStart)
    {
        if (!file.CanSeek)
        {
            throw CommandException.Usage(
                $"{path} is a pipe, and an import checks the whole export before it writes",
                "save the export in a file"
            );
        }

        try
        {
            return ExportFile
                .Read(file, path, onStart)
                .Aggregate((Total: 0L, HasVersions: false), (seen, record) =>
                    (seen.Total + 1, seen.HasVersions || record.Version > 1)
                );
        }
        catch (CommandException broken)
        {
            throw CommandException.Failure($"{broken.Message}. Nothing was imported", broken.Fix);
        }
    }

    /// <summary>
    /// Splits the records into batches. No batch has a key twice, because its writes run in no fixed order.
    /// </summary>
    private static IEnumerable<List<ExportedRecord>> Batches(IEnumerable<ExportedRecord> records)
    {
        List<ExportedRecord> batch = [];
        long bytes = 0;
        foreach (ExportedRecord record in records)
        {
            if (
                batch.Count == BatchRecords
                || bytes >= BatchBytes
                || batch.Exists(other => other.Id.AsSpan().SequenceEqual(record.Id))
            )
            {
                yield return batch;
                batch = [];
                bytes = 0;
            }

            batch.Add(record);
            bytes += record.Value.Length;
        }

        yield return batch;
    }

    private async Task<int> RunAsync(string path)
    {
        await using FileStream file = File.OpenRead(path);
        ExportedMap? exported = null;
        (long total, bool hasVersions) = Check(file, path, start => exported = start);
        await map.RequireNoTableAsync();
        bool mayHaveOtherMembers = await ShapeImport.RunAsync(map, exported?.Shape);
        if (exported is not null)
        {
            await UpdateExport.ImportAsync(map, exported.Updates);
            await SequenceExport.ImportAsync(map, exported.Sequences);
        }

        try
        {
            if (hasVersions || mayHaveOtherMembers)
            {
                await map.RequireReadsAsync();
            }

            BulkPace pace = new(_ => new(map.Session.Client.AskPaceAsync()));
            foreach (List<ExportedRecord> batch in Batches(ExportFile.Read(file, path)))
            {
                if (counts.Values.Sum() > 0)
                {
                    await pace.WaitAsync(map.Token);
                }

                await ImportAsync(batch);
                map.Session.Progress.Show("Importing", (double)counts.Values.Sum() / Math.Max(1, total));
            }
        }
        catch (CommandException failure)
        {
            throw new CommandException(
                failure.ExitCode,
                $"the import has stopped after {counts.Values.Sum()} of {total} records, and some of the next ones may be written too: {failure.Message}",
                $"{(failure.Fix is null ? "" : failure.Fix.TrimEnd('.') + "; ")}to continue, run the same command again",
                failure.Code
            );
        }

        return Report();
    }

    private async Task ImportAsync(List<ExportedRecord> batch)
    {
        RangeQuery[] queries = [.. batch.Select(record => new RangeQuery(KeyRange.Single(map.Keys.Record(record.Id))))];
        RangeResult[] stored = await map.Session.Client.ReadAsync(store =>
            RangeBatch.ReadAsync(store, queries, ReadConsistency.Linearizable, map.Token).AsTask()
        );
        Outcome[] outcomes = await map.Session.Client.WriteAsync(store =>
            Task.WhenAll(batch.Select((record, i) => ImportAsync(store, record, stored[i].KeyValues.SingleOrDefault())))
        );
        foreach ((ExportedRecord record, Outcome outcome) in batch.Zip(outcomes))
        {
            counts[outcome]++;
            if (outcome == Outcome.Kept && keptKeys.Count < MaxNamedKeys)
            {
                keptKeys.Add(RecordKeyText.Show(record.Id));
            }
        }
    }

    private async Task<Outcome> ImportAsync(LoomClient store, ExportedRecord record, KeyValue? stored)
    {
        byte[] value = RecordVersion.Add(record.Version, record.Value);
        TimeSpan? left = record.ExpiresAt - DateTimeOffset.UtcNow;
        if (left <= TimeSpan.Zero)
        {
            return Outcome.Expired;
        }

        if (stored is not null)
        {
            bool expires = stored.Lease != LeaseId.None;
            if (stored.Value.Span.SequenceEqual(value) && expires == left.HasValue)
            {
                return Outcome.Unchanged;
            }

            if (!overwrites)
            {
                return Outcome.Kept;
            }
        }

        TransactionResult result = await (
            left is { } timeToLive
                ? SharedLeases.WriteAsync(store, map.Name, timeToLive, PutAsync, map.Token)
                : PutAsync(LeaseId.None)
        );
        return result.Succeeded ? Outcome.Written : Outcome.Kept;

        async Task<TransactionResult> PutAsync(LeaseId lease)
        {
            byte[] key = map.Keys.Record(record.Id);
            PutOperation put = new(key, value) { Lease = lease };
            Compare isUnchanged = Conditions.ModRevision(key) == (stored?.ModRevision.Number ?? 0);
            try
            {
                return await store.TransactAsync(new Transaction([isUnchanged], [put], []), null, map.Token);
            }
            catch (LoomException refusal) when (IndexRefusal.Is(refusal))
            {
                throw CommandException.Failure(
                    $"an index refuses the record {RecordKeyText.Show(record.Id)}: {refusal.Text.TrimEnd('.')}",
                    "correct its line in the file, or the record that has its unique value"
                );
            }
        }
    }

    private int Report()
    {
        RecordImportOutput done = new(
            counts[Outcome.Written],
            counts[Outcome.Unchanged],
            counts[Outcome.Expired],
            counts[Outcome.Kept]
        );
        map.Session.Progress.Clear();
        map.Session.Data.LineOrJson(
            $"{done.Written} written, {done.Unchanged} unchanged, {done.Expired} expired, {done.Kept} kept",
            done
        );
        return done.Kept == 0
            ? ExitCode.Ok
            : throw new CommandException(
                ExitCode.CompareFailed,
                $"the map has other values for {done.Kept} of the keys, and has kept them: {string.Join(' ', keptKeys)}{(done.Kept > keptKeys.Count ? " and more" : "")}",
                "to replace them, run the command again with --overwrite"
            );
    }
}
