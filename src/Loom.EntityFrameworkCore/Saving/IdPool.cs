using Loom.Core.Model;
using Loom.Core.Records;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Saving;

/// <summary>The generated numbers of one <c>SaveChanges</c>.</summary>
/// <remarks>
/// Each call draws its own from the cluster's counters, and keeps none for later. So ids rise with time on all servers, and
/// code may sort by them to find the newest row.
/// </remarks>
internal sealed class IdPool(LoomDatabase database, CommandLimits limits)
{
    private readonly Dictionary<string, (long Next, long Last)> blocks = [];

    /// <summary>Draws the numbers for all new rows at the same time, so that they cost one round trip.</summary>
    public async Task ReserveAsync(IEnumerable<IUpdateEntry> entries)
    {
        IEnumerable<TableColumn> needs =
            from entry in entries
            where entry.EntityState == EntityState.Added && !entry.EntityType.IsMappedToJson()
            from mapping in entry.EntityType.GetTableMappings()
            from column in Table.Of(mapping.Table).Columns
            where
                column.Default.Kind == DefaultKind.Counter
                && column.Source.FindColumnMapping(entry.EntityType) is { } own
                && entry.IsStoreGenerated(own.Property)
            select column;
        IGrouping<string, TableColumn>[] counters = [.. needs.GroupBy(NameOf)];
        (long, long)[] drawn = await Task.WhenAll(
                counters.Select(counter => DrawAsync(counter.First(), counter.Count()))
            )
            .ConfigureAwait(false);
        for (int i = 0; i < counters.Length; i++)
        {
            blocks[counters[i].Key] = drawn[i];
        }
    }

    public async ValueTask<long> NextAsync(TableColumn column)
    {
        string name = NameOf(column);
        if (!blocks.TryGetValue(name, out (long Next, long Last) block) || block.Next > block.Last)
        {
            block = await DrawAsync(column, 1).ConfigureAwait(false);
        }

        blocks[name] = block with { Next = block.Next + StrideOf(column) };
        return column.Default.Sequence is { } sequence
            ? checked(sequence.StartValue + ((block.Next - 1) * Math.Sign(sequence.IncrementBy)))
            : block.Next;
    }

    /// <summary>Returns the last number that the counter of a column has given, or null if it has given none.</summary>
    public async Task<long?> LastAsync(TableColumn column)
    {
        long counter = await ReadCounterAsync(column).ConfigureAwait(false);
        return counter == 0 ? null
            : column.Default.Sequence is { } sequence
                ? sequence.StartValue + ((counter - StrideOf(column)) * Math.Sign(sequence.IncrementBy))
            : counter;
    }

    /// <summary>Moves the counter of a column beyond numbers that were given elsewhere. A sequence may count down.</summary>
    public async Task SkipAsync(TableColumn column, long lowest, long highest)
    {
        long needed = column.Default.Sequence is { } sequence
            ? checked(
                (sequence.IncrementBy > 0 ? highest - sequence.StartValue : sequence.StartValue - lowest)
                + StrideOf(column)
            )
            : highest;
        long counter = await ReadCounterAsync(column).ConfigureAwait(false);
        if (needed > counter)
        {
            PutOperation add = new(KeyOf(column), StoredNumber.Write(needed - counter)) { Adds = true };
            await SendAsync(new([], [add], [])).ConfigureAwait(false);
        }
    }

    /// <summary>The counter of a sequence is the distance from its start, so that a changed increment repeats no number.</summary>
    private static long StrideOf(TableColumn column) => Math.Abs((long)(column.Default.Sequence?.IncrementBy ?? 1));

    /// <summary>Returns the columns that share a counter. Those are several if each type of a hierarchy has a table with all its columns.</summary>
    private static TableColumn[] SharersOf(TableColumn column)
    {
        IProperty property = column.Source.PropertyMappings[0].Property;
        return
            property.IsPrimaryKey()
            && property.DeclaringType.GetMappingStrategy() == RelationalAnnotationNames.TpcMappingStrategy
            ?
            [
                .. property
                    .GetTableColumnMappings()
                    .Select(one => Table.Of(one.Column.Table)[one.Column.Name])
                    .Distinct()
                    .OrderBy(one => one.ToString(), StringComparer.Ordinal),
            ]
            : [column];
    }

    private string NameOf(TableColumn column)
    {
        TableColumn first = SharersOf(column)[0];
        return column.Default.Sequence is { } sequence
            ? $"{database.Name}/.sequences/{(sequence.Schema is null ? "" : sequence.Schema + ".")}{sequence.Name}"
            : $"{database.Name}/{Table.Of(first.Source.Table).Name}/{first.Name}";
    }

    private byte[] KeyOf(TableColumn column) => KeyText.Bytes(IdBlocks.KeyOf(NameOf(column)));

    private async Task<long> ReadCounterAsync(TableColumn column)
    {
        RangeResult read = await database
            .Store.RangeAsync(new(KeyRange.Single(KeyOf(column))), ReadConsistency.Linearizable, limits.Token)
            .ConfigureAwait(false);
        return read.KeyValues is [KeyValue counter] ? StoredNumber.Read(counter.Value.Span) ?? 0 : 0;
    }

    /// <summary>Draws numbers above the counter and above the highest key, so that rows with given ids need no setval.</summary>
    private async Task<(long First, long Last)> DrawAsync(TableColumn column, int rows)
    {
        long count = rows * StrideOf(column);
        byte[] key = KeyOf(column);
        while (true)
        {
            TransactionResult drawn = await SendAsync(new([], [Add(count)], [])).ConfigureAwait(false);

            // Later rows have higher ids from this counter, so the rows are read at the revision that has raised it.
            using QueryMeter meter = new(limits);
            long highest = await MeteredWork
                .RunAsync(meter, () => HighestOf(column, new(database, drawn.Revision, meter)))
                .ConfigureAwait(false);
            if (highest <= drawn.Counter - count)
            {
                return (drawn.Counter - count + 1, drawn.Counter);
            }

            // Of all callers that have seen the same gap, only the first closes it. Otherwise their steps would add up.
            byte[] raised = [.. key, .. "/.raised"u8];
            Compare isFirst = new(
                KeyRange.Single(raised),
                CompareTarget.Mod,
                CompareOperator.Less,
                drawn.Revision.Number
            );
            if (highest > drawn.Counter)
            {
                await SendAsync(new([isFirst], [Add(highest - drawn.Counter), new PutOperation(raised, default)], []))
                    .ConfigureAwait(false);
            }
        }

        PutOperation Add(long step) => new(key, StoredNumber.Write(step)) { Adds = true };
    }

    private async Task<TransactionResult> SendAsync(Transaction change)
    {
        try
        {
            return await database.Store.TransactAsync(change, null, limits.Token).ConfigureAwait(false);
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            throw new LoomDbException(
                LoomSqlStates.CannotConnectNow,
                "The cluster has given no ids for the new rows in time. Nothing was applied. Try again.",
                unknown
            );
        }
    }

    private static long HighestOf(TableColumn column, Snapshot stored) =>
        column.Default.Sequence is not null
            ? 0
            : SharersOf(column)
                .Max(one =>
                    Table.Of(one.Source.Table).FindIndexOn([one]) is { } index
                    && stored.Scan(index, PositionRange.All, isDescending: true, log: null).FirstOrDefault().Row?[one]
                        is { } highest
                        ? Values.AsLong(highest)
                        : 0
                );
}
