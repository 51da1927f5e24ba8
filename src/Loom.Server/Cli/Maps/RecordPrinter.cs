using System.Globalization;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Maps;

/// <summary>Turns stored records into what the commands print.</summary>
internal sealed class RecordPrinter(MapSession map, ILoomStore store)
{
    /// <summary>
    /// The default number of rows in a table. A table is for a person, and stays in memory until its widths are known.
    /// </summary>
    private const int TableRows = 100;

    private const int MaxKnownLeases = 10_000;

    // Caches when each lease ends, because records that expire at about the same time share a lease.
    private readonly Dictionary<LeaseId, DateTimeOffset> leaseEnds = [];

    public static string ValueText(RecordOutput record) =>
        record.Value?.Text ?? "base64:" + Convert.ToBase64String(record.ValueBase64!);

    public async Task<RecordOutput> DescribeAsync(KeyValue record)
    {
        (int version, ReadOnlyMemory<byte> value) = RecordVersion.Split(record.Value);
        string? json = RecordJson.Readable(value.Span);
        bool isExact = json is not null && value.Span.SequenceEqual(Encoding.UTF8.GetBytes(json));
        return new RecordOutput(
            map.KeyOf(record.Key),
            record.ModRevision.Number,
            version,
            record.Lease == LeaseId.None ? null : await EndOfAsync(record.Lease),
            json is null ? null : new RawJson(json),
            isExact ? null : value.ToArray()
        );
    }

    /// <summary>
    /// Prints a list of a map's records. Plain lines and JSON lines are printed as the records arrive.
    /// </summary>
    /// <param name="records">All records that match.</param>
    /// <param name="limit">The max number of records to show. If it is null, all are shown, unless the output is a
    /// table.</param>
    /// <param name="head">The fields that stand beside the list with <c>-o json</c>.</param>
    /// <returns>How many records were printed.</returns>
    public async Task<long> PrintAsync(IAsyncEnumerable<KeyValue> records, long? limit, RecordListOutput head)
    {
        DataWriter data = map.Session.Data;
        limit ??= data.Mode == OutputMode.Table ? TableRows : long.MaxValue;
        List<RecordOutput> held = [];
        long count = 0;
        await foreach (KeyValue pair in records)
        {
            if (count == limit || map.Session.Context.IsOutputClosed())
            {
                head = head with { More = true };
                break;
            }

            count++;
            RecordOutput record = await DescribeAsync(pair);
            if (data.Mode is OutputMode.Plain or OutputMode.JsonLines)
            {
                data.LineOrJson(string.Join('\t', Row(record)), record);
            }
            else
            {
                held.Add(record);
            }
        }

        data.Records(held, record => record, "records", ["KEY", "REVISION", "VALUE"], Row, isWide: true, head: head);
        if (head.More && count == limit)
        {
            map.Session.Note($"There are more than {count} records. Raise --limit.");
        }

        return count;
    }

    private static string[] Row(RecordOutput record) =>
        [record.Key, record.Revision.ToString(CultureInfo.InvariantCulture), ValueText(record)];

    private async Task<DateTimeOffset> EndOfAsync(LeaseId lease)
    {
        if (leaseEnds.TryGetValue(lease, out DateTimeOffset known))
        {
            return known;
        }

        if (leaseEnds.Count == MaxKnownLeases)
        {
            leaseEnds.Clear();
        }

        // The store rounds the time down, and so does the clock below. We add two seconds, because an imported record
        // must not expire early.
        LeaseState state = await store.Leases.GetAsync(lease, cancellationToken: map.Token);
        DateTimeOffset now = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        leaseEnds[lease] = state.Exists ? now + state.Remaining + TimeSpan.FromSeconds(2) : now;
        return leaseEnds[lease];
    }
}
