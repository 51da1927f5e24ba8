using Loom.Core.Runtime;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Commits the steps of one long write at the pace of the replicas, and finds out how many rows fit into a step.</summary>
internal sealed class WriteSteps(DbSession session, CommandLimits limits)
{
    private readonly BulkPace pace = new(((ILoomStore)session.Database.Store).AskPaceAsync);

    /// <summary>The max number of rows for the next step.</summary>
    public int MaxRows { get; private set; } = ReadLog.MaxSingleRows;

    /// <summary>Makes the next steps smaller than one with this many rows.</summary>
    public void Shrink(int rows) => MaxRows = Math.Max(1, rows / 4);

    /// <summary>Commits a step of some rows.</summary>
    /// <returns>The number of changed rows. It is null if the step was too large, and <see cref="MaxRows"/> is lower now.</returns>
    public async Task<int?> TryCommitAsync(int rows, Statement step, AddedWrites? added = null)
    {
        await pace.WaitAsync(limits.Token).ConfigureAwait(false);
        try
        {
            return await session.WriteAsync(step, added, limits).ConfigureAwait(false);
        }
        catch (Exception error)
            when (rows > 1
                && (error as LoomDbException ?? DbErrors.Translate(error))
                    is { SqlState: LoomSqlStates.ProgramLimitExceeded or LoomSqlStates.OutOfMemory }
            )
        {
            Shrink(rows);
            return null;
        }
    }
}
