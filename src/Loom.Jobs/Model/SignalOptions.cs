namespace Loom.Jobs;

/// <summary>Says which wait a signal is for, and makes sending it safe to repeat.</summary>
public sealed record SignalOptions
{
    /// <summary>
    /// Chooses between the waits of one job for this type of signal, such as the number of a parcel. Only a
    /// <see cref="WorkflowContext.WaitForSignalAsync"/> with the same key gets the signal, or a handler of its type. A
    /// key has 1 to 200 characters, and many signals may have the same one. The default is null, which only matches a
    /// wait without a key.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// Makes the call safe to repeat: the job ignores a signal with the id of one of its last 1,000, whatever its type
    /// and key. An id has 1 to 512 characters. The default is null, so each call sends a new signal.
    /// </summary>
    public string? DeduplicationId { get; init; }
}
