using System.Globalization;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>Runs an update in steps that has a name, once in the cluster.</summary>
/// <remarks>
/// The steps follow the primary key, and each commits its position together with its rows. That state, and the way in which
/// servers take turns, are those of a map's update (<see cref="NamedUpdate"/>).
/// </remarks>
internal sealed class NamedWrite(DbSession session, BulkWrite write, UpdateName name, CommandLimits limits)
{
    /// <summary>How often in a row a step may fail for a transient reason. That takes about a minute.</summary>
    private const int MaxFailures = 16;

    private readonly WriteSteps steps = new(session, limits);
    private readonly NamedUpdate named = new(
        new(session.Database.Store),
        session.Database.MapOf(write.Target),
        name.Name,
        name.Filter
    );
    private UpdateState state = new(name.Filter);
    private int failures;

    private LoomDatabase Database => session.Database;

    /// <returns>The number of rows that all callers together have changed.</returns>
    public async Task<int> RunAsync()
    {
        while (!state.IsDone)
        {
            try
            {
                await ContinueAsync().ConfigureAwait(false);
            }
            catch (Exception error) when ((error as LoomDbException ?? DbErrors.Translate(error)) is { } cause)
            {
                // The stored state tells whether a step with an unknown outcome was applied.
                bool mayPass = cause.IsTransient || cause.SqlState == LoomSqlStates.TransactionResolutionUnknown;
                if (!mayPass || ++failures > MaxFailures)
                {
                    await named.NoteErrorAsync(state.Total, cause.Text, limits.Token).ConfigureAwait(false);
                    throw Stopped(cause);
                }

                await Task.Delay(Retries.Doubled(TimeSpan.FromMilliseconds(50), failures), limits.Token)
                    .ConfigureAwait(false);
            }
        }

        return (int)Math.Min(state.Changed, int.MaxValue);
    }

    /// <summary>Commits steps from the stored position, until the update is done or another caller has overtaken this one.</summary>
    private async Task ContinueAsync()
    {
        state = await named.ReadAsync(limits.Token).ConfigureAwait(false);
        if (state.IsDone)
        {
            return;
        }

        // The update ends with the last row of this moment, or it might never catch up with ascending keys.
        RangeResult last = await ReadIdsAsync(
                Rest(PositionRange.All.End) with
                {
                    Limit = 1,
                    SortOrder = SortOrder.Descend,
                }
            )
            .ConfigureAwait(false);
        byte[] end = last.KeyValues is [var only] ? [.. IdOf(only).Span, 0] : [.. state.Position ?? [], 0];
        state = state with { Total = state.Checked + last.TotalCount };
        try
        {
            while (!state.IsDone)
            {
                await StepAsync(end).ConfigureAwait(false);
            }
        }
        catch (LoomDbException conflict) when (conflict.SqlState == LoomSqlStates.SerializationFailure)
        {
            UpdateState stored = await named.ReadAsync(limits.Token).ConfigureAwait(false);
            if (stored.Checked == state.Checked && !stored.IsDone)
            {
                throw;
            }

            failures = 0;
            await named.WaitForOtherAsync(other => state = other, limits.Token).ConfigureAwait(false);
        }
    }

    private async Task StepAsync(byte[] end)
    {
        RangeResult page = await ReadIdsAsync(Rest(end) with { Limit = steps.MaxRows, SkipsCount = true })
            .ConfigureAwait(false);
        ReadOnlyMemory<byte>[] ids = [.. page.KeyValues.Select(IdOf)];
        Statement rows = write.On(ids);
        UpdateState next = state;

        // The state has the number of changed rows, so each run of the step replaces it in the commit.
        Operation[] put = [named.PutOf(state)];
        AddedWrites added = new(new([named.IsUnchanged], put, []), []);
        if (await steps.TryCommitAsync(ids.Length, new Step(rows, Note), added).ConfigureAwait(false) is not null)
        {
            state = next;
            failures = 0;
            named.NoteCommitted(state);
        }

        void Note(int changed)
        {
            next = state with
            {
                Position = page.HasMore ? ids[^1].ToArray() : null,
                IsDone = !page.HasMore,
                Checked = state.Checked + ids.Length,
                Total = page.HasMore ? Math.Max(state.Total, state.Checked + ids.Length) : state.Checked + ids.Length,
                Changed = state.Changed + changed,
                SavedAt = Database.Store.Time.GetUtcNow(),
                Error = null,
            };
            put[0] = named.PutOf(next);
        }
    }

    private RangeQuery Rest(byte[] end) =>
        Database.QueryOf(write.Target.Key, new(state.Position is { } done ? [.. done, 0] : [], end));

    private ValueTask<RangeResult> ReadIdsAsync(RangeQuery query) =>
        Database.Store.RangeAsync(query with { KeysOnly = true }, ReadConsistency.Local, limits.Token);

    private ReadOnlyMemory<byte> IdOf(KeyValue pair) => Database.PositionOf(write.Target.Key, pair.Key);

    private LoomDbException Stopped(LoomDbException cause) =>
        new(
            cause.SqlState,
            string.Create(
                CultureInfo.InvariantCulture,
                $"The update '{name.Name}' has stopped after {state.Changed:N0} rows, which stay changed. Correct the cause, and call it again with the same name. It goes on from there. Its last step has failed: {cause.Text}"
            ),
            cause
        )
        {
            TableName = cause.TableName,
            ColumnName = cause.ColumnName,
            ConstraintName = cause.ConstraintName,
        };

    /// <summary>A statement that reports the count of each of its runs.</summary>
    private sealed class Step(Statement rows, Action<int> note) : Statement
    {
        public override bool Searches => true;

        public override int Run(Workspace workspace)
        {
            int changed = rows.Run(workspace);
            note(changed);
            return changed;
        }
    }
}
