namespace Loom;

/// <summary>
/// A response takes more memory than the query allows (<see cref="RangeQuery.MaxBytes"/>). Page with a limit, or
/// allow more.
/// </summary>
internal sealed class ResponseTooLargeException : LoomException
{
    /// <summary>Creates it.</summary>
    public ResponseTooLargeException(string message, long bytes)
        : base(LoomErrorCode.ResponseTooLarge, message) => Bytes = bytes;

    /// <summary>What the whole response takes in memory, about.</summary>
    public long Bytes { get; }
}
