using System.Globalization;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Planning;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>Runs an update or a delete of any number of rows as several commits.</summary>
/// <remarks>
/// The rows are found at one revision, so none is changed twice, even if the update moves it along an index. Each step tests
/// its rows again, and computes their new values from what they hold then.
/// </remarks>
internal sealed class SteppedWrite(DbSession session, Plan plan, object?[] arguments, CommandLimits limits)
{
    private readonly WriteSteps steps = new(session, limits);
    private int changed;

    /// <returns>The number of rows that were changed.</returns>
    public async Task<int> RunAsync()
    {
        BulkWrite write = new(plan.Target!, plan.Setters ?? [], On);
        if (BulkWrite.Catcher is { } catcher)
        {
            catcher.Value = write;
            return 0;
        }

        if (session.Transaction is not null)
        {
            throw new InvalidOperationException(
                "A write in steps commits each step, so it cannot be a part of a transaction. Nothing was applied. Call it outside of the transaction, or call ExecuteUpdate or ExecuteDelete."
            );
        }

        if (UpdateName.Current is { } name)
        {
            return await new NamedWrite(session, write, name, limits).RunAsync().ConfigureAwait(false);
        }

        try
        {
            using RowBatches found = new(await session.OpenAsync(limits.Token).ConfigureAwait(false), FindIds, limits);
            while (await found.NextAsync(plan, limits.Token).ConfigureAwait(false) is [_, ..] batch)
            {
                for (int next = 0; next < batch.Count; )
                {
                    next += await StepAsync([
                            .. batch
                                .Skip(next)
                                .Take(steps.MaxRows)
                                .Select(row => new ReadOnlyMemory<byte>((byte[])row[0]!)),
                        ])
                        .ConfigureAwait(false);
                }
            }

            return changed;
        }
        catch (Exception error)
            when (changed > 0 && (error as LoomDbException ?? DbErrors.Translate(error)) is { } cause)
        {
            throw Stopped(cause);
        }
    }

    private IEnumerable<object?[]> FindIds(RowView view)
    {
        HashSet<KeyRange>? seen = plan.MayRepeatTarget ? [] : null;
        foreach (TableRow row in plan.Rows(view, arguments).Select(values => values[0]).OfType<TableRow>())
        {
            byte[] id = row.Id.ToArray();
            if (seen?.Add(KeyRange.Single(id)) != false)
            {
                view.Stored.Meter.Hold(seen is null ? 0 : 96 + id.Length);
                yield return [id];
            }
        }
    }

    /// <summary>Commits some rows, or makes the steps smaller. It returns the number of ids that are done.</summary>
    private async Task<int> StepAsync(ReadOnlyMemory<byte>[] ids)
    {
        int? count = await steps.TryCommitAsync(ids.Length, On(ids)).ConfigureAwait(false);
        changed += count ?? 0;
        return count is null ? 0 : ids.Length;
    }

    private BulkStatement On(IReadOnlyList<ReadOnlyMemory<byte>> ids) => new(plan, arguments, ids);

    /// <summary>Some steps are applied, so the error must not look as if a retry were harmless.</summary>
    private LoomDbException Stopped(LoomDbException cause) =>
        new(
            cause.IsTransient ? LoomSqlStates.TransactionResolutionUnknown : cause.SqlState,
            string.Create(
                CultureInfo.InvariantCulture,
                $"The write in steps has stopped after {changed:N0} rows, which stay changed. Call it again with a condition that skips those. Its last step has failed: {cause.Text}"
            ),
            cause
        )
        {
            TableName = cause.TableName,
            ColumnName = cause.ColumnName,
            ConstraintName = cause.ConstraintName,
        };
}
