using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Computes one value from the present rows of a run.</summary>
internal delegate object? Eval(PlanRun run);

/// <summary>Computes one value without creating an object for it. It is valid until a slot moves on.</summary>
internal delegate Scalar TypedEval(PlanRun run);

/// <summary>Gives the rows of a query or a subquery, each as the values of its columns.</summary>
internal delegate IEnumerable<object?[]> Query(PlanRun run);

/// <summary>Gives the rows of one table in a FROM clause, as its slot holds them.</summary>
internal delegate IEnumerable<object> Source(PlanRun run);

/// <summary>Moves the slots of a run from one row to the next. The elements themselves mean nothing.</summary>
internal delegate IEnumerable<bool> Cursor(PlanRun run);

/// <summary>The state of one execution of a plan. A plan has none, so that all contexts can share it.</summary>
/// <remarks>
/// Each table and each aggregate of the whole statement has a slot for its present row or value. So a subquery reads the
/// rows of its outer query as it reads its own.
/// </remarks>
internal sealed class PlanRun(RowView view, object?[] arguments, TableRead?[] reads, int memos)
{
    public RowView View => view;

    public QueryMeter Meter { get; } = view.Stored.Meter;

    public object?[] Arguments => arguments;

    public object?[] Slots { get; } = new object?[reads.Length];

    /// <summary>For each slot, what the statement needs of its stored table, or null if it holds something else.</summary>
    public TableRead?[] Reads => reads;

    /// <summary>How many rows each slot has held.</summary>
    public long[] RowsRead { get; } = new long[reads.Length];

    /// <summary>How many rows the statement has returned, skipped or grouped.</summary>
    public long RowsUsed { get; set; }

    /// <summary>What is computed once for the whole run, such as the result of a subquery or a hash table.</summary>
    public object?[] Memos { get; } = new object?[memos];

    /// <summary>The time of the statement, which is the same for all its rows.</summary>
    public DateTime Now { get; } = DateTime.UtcNow;

    /// <summary>The ids of the only rows that an update or a delete may change, or null if it searches its table.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>>? Targets { get; init; }

    public object?[] Evaluate(Eval[] all)
    {
        object?[] values = new object?[all.Length];
        Evaluate(all, values);
        return values;
    }

    public void Evaluate(Eval[] all, object?[] values)
    {
        for (int i = 0; i < all.Length; i++)
        {
            values[i] = all[i](this);
        }
    }
}
