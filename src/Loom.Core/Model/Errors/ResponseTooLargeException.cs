namespace Loom;

/// <summary>
/// A response takes more memory than the query allows (<see cref="RangeQuery.MaxBytes"/>). Page with a limit, or
/// allow more.
/// </summary>
internal sealed class ResponseTooLargeException : LoomException
{
    /// <summary>Creates the exception with its message and the size of the response.</summary>
    public ResponseTooLargeException(string message, long bytes)
        : base(LoomErrorCode.ResponseTooLarge, message) => Bytes = bytes;

    /// <summary>The approximate memory that the whole response would take, in bytes.</summary>
    public long Bytes { get; }
}
