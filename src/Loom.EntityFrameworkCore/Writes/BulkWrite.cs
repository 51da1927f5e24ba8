using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>An <c>ExecuteUpdate</c> that EF Core has translated, and that can run on any rows without its context.</summary>
/// <param name="Target">The table that it changes.</param>
/// <param name="Setters">The columns that it sets.</param>
/// <param name="On">Returns the statement that changes those of some rows which match.</param>
internal sealed record BulkWrite(
    Table Target,
    TableColumn[] Setters,
    Func<IReadOnlyList<ReadOnlyMemory<byte>>, Statement> On
)
{
    private static readonly AsyncLocal<StrongBox<BulkWrite?>?> Current = new();

    /// <summary>Takes a write in steps instead of the store, inside <see cref="CatchAsync"/>. Otherwise it is null.</summary>
    public static StrongBox<BulkWrite?>? Catcher => Current.Value;

    /// <summary>Calls <c>ExecuteUpdateInStepsAsync</c> only for its translation. EF Core offers no other way to get that.</summary>
    /// <returns>The write, or null if an interceptor has suppressed the command.</returns>
    public static async Task<BulkWrite?> CatchAsync(Func<Task> call)
    {
        StrongBox<BulkWrite?> caught = Current.Value = new();
        await call().ConfigureAwait(false);
        return caught.Value;
    }
}
