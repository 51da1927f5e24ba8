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
    // One call reads the records of a batch, and one transaction writes them. All other writes wait while it is applied.
    private const int BatchRecords = 1000;
    private const int BatchBytes = 512 << 10;

    /// <summary>The max number of transactions at a time. Each record with a time to live needs its own.</summary>
    private const int MaxWrites = 100;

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
    /// Splits the records into batches. No batch has a key twice, because a transaction cannot put it twice.
    /// </summary>
    private static IEnumerable<List<ExportedRecord>> Batches(IEnumerable<ExportedRecord> records)
    {
        List<ExportedRecord> batch = [];
        HashSet<string> ids = [];
        long bytes = 0;
        foreach (ExportedRecord record in records)
        {
            string id = Convert.ToHexString(record.Id);
            if (batch.Count == BatchRecords || bytes >= BatchBytes || !ids.Add(id))
            {
                yield return batch;
                batch = [];
                ids = [id];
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
        List<RecordWrite> writes = [];
        foreach ((ExportedRecord record, RangeResult read) in batch.Zip(stored))
        {
            KeyValue? old = read.KeyValues.SingleOrDefault();
            RecordWrite write = new(record, old?.ModRevision.Number ?? 0);
            if (OutcomeWithoutWrite(write, old) is { } outcome)
            {
                Count(record, outcome);
            }
            else
            {
                writes.Add(write);
            }
        }

        RecordWrite[][] transactions =
        [
            .. writes.Where(write => write.TimeToLive is null).Chunk(BatchRecords),
            .. writes.Where(write => write.TimeToLive is not null).Chunk(1),
        ];
        foreach (RecordWrite[][] together in transactions.Chunk(MaxWrites))
        {
            await map.Session.Client.WriteAsync(store => Task.WhenAll(together.Select(one => WriteAsync(store, one))));
        }
    }

    private Outcome? OutcomeWithoutWrite(RecordWrite write, KeyValue? stored) =>
        write.TimeToLive <= TimeSpan.Zero ? Outcome.Expired
        : stored is null ? null
        : stored.Value.Span.SequenceEqual(write.Value) && (stored.Lease != LeaseId.None) == write.TimeToLive.HasValue
            ? Outcome.Unchanged
        : overwrites ? null
        : Outcome.Kept;

    /// <summary>Writes records in one transaction. If that fails, it writes each half, until it knows which record is the cause.</summary>
    /// <returns>Whether all were written.</returns>
    private async Task<bool> WriteAsync(LoomClient store, RecordWrite[] writes)
    {
        bool isWritten = false;
        try
        {
            TransactionResult result = await (
                writes is [{ TimeToLive: { } timeToLive }]
                    ? SharedLeases.WriteAsync(store, map.Name, timeToLive, PutAsync, map.Token)
                    : PutAsync(LeaseId.None)
            );
            isWritten = result.Succeeded;
        }
        catch (LoomException refusal) when (IndexRefusal.Is(refusal) && writes is [{ } only])
        {
            throw CommandException.Failure(
                $"an index refuses the record {RecordKeyText.Show(only.Record.Id)}: {refusal.Text.TrimEnd('.')}",
                "correct its line in the file, or the record that has its unique value"
            );
        }
        catch (LoomException refusal)
            when (writes.Length > 1 && (IndexRefusal.Is(refusal) || Refusals.AsksForLess(refusal.Code)))
        {
            // Nothing was applied.
        }

        if (isWritten || writes.Length == 1)
        {
            Array.ForEach(writes, write => Count(write.Record, isWritten ? Outcome.Written : Outcome.Kept));
            return isWritten;
        }

        int half = writes.Length / 2;
        return await WriteAsync(store, writes[..half]) & await WriteAsync(store, writes[half..]);

        Task<TransactionResult> PutAsync(LeaseId lease)
        {
            List<Compare> areUnchanged = [];
            List<Operation> puts = [];
            foreach (RecordWrite write in writes)
            {
                byte[] key = map.Keys.Record(write.Record.Id);
                areUnchanged.Add(Conditions.ModRevision(key) == write.StoredRevision);
                puts.Add(new PutOperation(key, write.Value) { Lease = lease });
            }

            return store.TransactAsync(new Transaction(areUnchanged, puts, []), null, map.Token);
        }
    }

    private void Count(ExportedRecord record, Outcome outcome)
    {
        lock (counts)
        {
            counts[outcome]++;
            if (outcome == Outcome.Kept && keptKeys.Count < MaxNamedKeys)
            {
                keptKeys.Add(RecordKeyText.Show(record.Id));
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

    /// <summary>A record of the file, and the revision of the stored one, which is 0 if there is none.</summary>
    private sealed record RecordWrite(ExportedRecord Record, long StoredRevision)
    {
        public byte[] Value { get; } = RecordVersion.Add(Record.Version, Record.Value);

        public TimeSpan? TimeToLive { get; } = Record.ExpiresAt - DateTimeOffset.UtcNow;
    }
}
