namespace Loom.S3;

/// <summary>A failure of S3. Its message says what to do, and holds no secret.</summary>
internal sealed class S3Exception(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>Whether the network or an overloaded server is the cause, so that the same request may succeed later.</summary>
    public bool IsTransient { get; init; }
}
