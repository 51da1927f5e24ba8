namespace Loom.Store;

/// <summary>
/// An answer takes more memory than the query allows (<see cref="RangeQuery.MaxBytes"/>). Page with a limit, or
/// allow more.
/// </summary>
internal sealed class AnswerTooLargeException : LoomException
{
    /// <summary>Creates it.</summary>
    public AnswerTooLargeException(string message, long bytes)
        : base(LoomErrorCode.AnswerTooLarge, message) => Bytes = bytes;

    /// <summary>What the whole answer takes in memory, about.</summary>
    public long Bytes { get; }
}
