namespace Loom.Core.Hosting;

/// <summary>
/// A store that its host opens after it has made the services. Workers and leader services wait for it.
/// </summary>
internal interface IStoreOpening
{
    /// <summary>Completes when the store is open. That is after the host's start if the opening is slow.</summary>
    Task Opened { get; }

    /// <summary>
    /// Whether the store is an observer that has data and no source. It may then have the only copy of some writes, and
    /// its disk may not outlast its host (rule H3).
    /// </summary>
    bool MayHoldLastCopy { get; }

    /// <summary>
    /// Makes a check the last step of a slow opening. The host is not ready before the check has passed, and ends with
    /// its error if it fails.
    /// </summary>
    /// <returns>False if the store is open already, so that the caller must run the check itself.</returns>
    bool TryDefer(Func<CancellationToken, Task> check);
}
