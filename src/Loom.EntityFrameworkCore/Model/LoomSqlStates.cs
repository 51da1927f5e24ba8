namespace Loom.EntityFrameworkCore;

/// <summary>The values of <see cref="LoomDbException.SqlState"/>. Their names and codes are those of PostgreSQL.</summary>
public static class LoomSqlStates
{
    /// <summary>The commit may or may not have been applied. Read the data to find out.</summary>
    public const string TransactionResolutionUnknown = "08007";

    /// <summary>A function got a value that it cannot work with, such as a text that is no number.</summary>
    public const string DataException = "22000";

    /// <summary>A text or a byte array is longer than its column allows.</summary>
    public const string StringDataRightTruncation = "22001";

    /// <summary>A number does not fit its column or its type.</summary>
    public const string NumericValueOutOfRange = "22003";

    /// <summary>A query has divided by zero.</summary>
    public const string DivisionByZero = "22012";

    /// <summary>A required column would be null.</summary>
    public const string NotNullViolation = "23502";

    /// <summary>A row would refer to a row that does not exist.</summary>
    public const string ForeignKeyViolation = "23503";

    /// <summary>Two rows would have the same key, or the same value in a unique index.</summary>
    public const string UniqueViolation = "23505";

    /// <summary>The transaction has no savepoint with that name.</summary>
    public const string InvalidSavepointSpecification = "3B001";

    /// <summary>Another transaction has changed what this one relied on. Run the whole transaction again.</summary>
    public const string SerializationFailure = "40001";

    /// <summary>Transactions wait for each other's rows. Run the whole transaction again.</summary>
    public const string DeadlockDetected = "40P01";

    /// <summary>The model does not fit the tables that are stored.</summary>
    public const string InvalidTableDefinition = "42P16";

    /// <summary>A query needs more memory than it may take.</summary>
    public const string OutOfMemory = "53200";

    /// <summary>A write is larger than one commit can be.</summary>
    public const string ProgramLimitExceeded = "54000";

    /// <summary>A row has stayed locked, or an index unfinished, until the command's timeout.</summary>
    public const string LockNotAvailable = "55P03";

    /// <summary>A query has run longer than the command's timeout.</summary>
    public const string QueryCanceled = "57014";

    /// <summary>The cluster cannot serve the call now, for example because it has no quorum.</summary>
    public const string CannotConnectNow = "57P03";

    /// <summary>The store has rejected the call. The inner <see cref="LoomException"/> has the reason.</summary>
    public const string SystemError = "58000";
}
