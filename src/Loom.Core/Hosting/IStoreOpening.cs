namespace Loom.Core.Hosting;

/// <summary>
/// A store that its host opens after it has made the services. Workers and leader services wait for it.
/// </summary>
internal interface IStoreOpening
{
    /// <summary>Completes when the store is open. That is after the host's start if the directory was in use.</summary>
    Task Opened { get; }
}
