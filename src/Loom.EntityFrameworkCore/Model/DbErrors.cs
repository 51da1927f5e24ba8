using System.Text.Json;
using System.Text.RegularExpressions;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>Creates the errors of calls. No message has the value of a column, because messages reach logs.</summary>
internal static class DbErrors
{
    public static NotSupportedException NoSql() =>
        new(
            "Loom runs no SQL text, so FromSql, SqlQuery, ExecuteSql, Dapper and DbCommand do not work. Nothing was applied. Write the query in LINQ, and the change with SaveChanges, ExecuteUpdate or ExecuteDelete."
        );

    public static NotSupportedException NoMigrations() =>
        new(
            "Loom has no migration classes and no SQL scripts, because the model is the schema. Nothing was applied. Deploy the changed model, and call Database.Migrate() without a target."
        );

    public static NotSupportedException InTransactionScope() =>
        new(
            "Loom cannot take part in a TransactionScope, so a write would stay after its rollback. Nothing was applied. Call Database.BeginTransactionAsync() instead."
        );

    public static InvalidOperationException InLoomTransaction() =>
        new(
            "A DbContext was used inside the function of CommitAsync, which may run several times and cannot protect what the context reads. Nothing was applied. To write rows and Loom's own records or jobs in one commit, call SaveChangesAsync(t => ...) instead."
        );

    public static LoomDbException TooLarge(Exception? inner = null) =>
        new(
            LoomSqlStates.ProgramLimitExceeded,
            "The change is larger than one commit can be, which is 1.5 MiB by default, including cascades. Nothing was applied. If it need not be atomic, call ExecuteUpdateInStepsAsync or ExecuteDeleteInStepsAsync outside of a transaction, deleting children before their parents, or call SaveChanges for fewer entities at a time. Otherwise raise LoomOptions.MaxRequestBytes, up to 12 MiB.",
            inner
        );

    public static LoomDbException TooLongForIndex(string table, string index) =>
        new(
            LoomSqlStates.ProgramLimitExceeded,
            $"A row of {table} is too long for {index}, which holds about 30,000 characters per row. Nothing was applied. Shorten the value, or index a hash of it instead."
        )
        {
            TableName = table,
            ConstraintName = index,
        };

    public static LoomDbException Changed(Exception? inner = null) =>
        new(
            LoomSqlStates.SerializationFailure,
            "Another transaction has changed rows on which this one relies. Nothing was applied. Run the whole transaction again.",
            inner
        );

    /// <summary>Returns the error that a caller of EF Core should see instead of another, or null to let that pass.</summary>
    public static LoomDbException? Translate(Exception error) =>
        error switch
        {
            LoomException { Outcome: WriteOutcome.Unknown } unknown => new(
                LoomSqlStates.TransactionResolutionUnknown,
                $"The commit may or may not have been applied. Read the rows before you repeat it. {unknown.Message}",
                unknown
            ),
            LoomException refusal => OfRefusal(refusal),
            _ => null,
        };

    /// <summary>Runs a call, and throws the errors of the store as those of a database.</summary>
    public static async Task<T> TranslateAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (LoomException error)
        {
            throw Translate(error)!;
        }
    }

    /// <inheritdoc cref="TranslateAsync{T}"/>
    public static async Task TranslateAsync(Func<Task> call)
    {
        try
        {
            await call().ConfigureAwait(false);
        }
        catch (LoomException error)
        {
            throw Translate(error)!;
        }
    }

    /// <summary>Returns the error for a value on which an operator or a function has failed, or null for another cause.</summary>
    public static LoomDbException? OfComputation(Exception error) =>
        error switch
        {
            DivideByZeroException => new(
                LoomSqlStates.DivisionByZero,
                "The statement has divided by zero. Nothing was applied. Test the divisor first, as in b == 0 ? 0 : a / b.",
                error
            ),
            OverflowException => new(
                LoomSqlStates.NumericValueOutOfRange,
                "A number in the statement does not fit its type. Nothing was applied. Compute or store it with a larger type, such as long or decimal.",
                error
            ),
            OutOfMemoryException => new(
                LoomSqlStates.OutOfMemory,
                "The process has no memory left for the statement. Nothing was applied. Try again after a moment, or run fewer large queries at a time.",
                error
            ),
            ArithmeticException
            or FormatException
            or ArgumentException
            or IndexOutOfRangeException
            or InvalidCastException
            or JsonException
            or RegexMatchTimeoutException => new(
                LoomSqlStates.DataException,
                // The message of such an error often quotes the value.
                $"A function of the statement has rejected a value ({error.GetType().Name}). Nothing was applied. Exclude such rows with Where, or correct the argument."
            ),
            _ => null,
        };

    private static LoomDbException OfRefusal(LoomException refusal) =>
        refusal.Code switch
        {
            LoomErrorCode.RequestTooLarge or LoomErrorCode.TooManyOperations or LoomErrorCode.RequestTooExpensive =>
                TooLarge(refusal),
            LoomErrorCode.Conflict => Changed(refusal),
            LoomErrorCode.Compacted => new(
                LoomSqlStates.SerializationFailure,
                "The revision that this query or transaction reads has been compacted. Nothing was applied. Run it again.",
                refusal
            ),
            LoomErrorCode.UniqueViolation => new(
                LoomSqlStates.UniqueViolation,
                "A row has the same value as another in a unique index that this model lacks. Nothing was applied. Loom drops that index a minute after the last server that has it has stopped. If several context classes share the table, find the index with `loom map indexes`, and remove it with `loom map drop-index`.",
                refusal
            ),
            LoomErrorCode.IndexNotBuilt => new(
                LoomSqlStates.LockNotAvailable,
                "A unique index of the table is still being built. Nothing was applied. Try again; `loom map indexes` shows the state.",
                refusal
            ),
            _ => new(
                refusal.IsTransient ? LoomSqlStates.CannotConnectNow : LoomSqlStates.SystemError,
                refusal.Message,
                refusal
            ),
        };
}
