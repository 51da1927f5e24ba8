using Microsoft.Extensions.Logging;

namespace Loom.Store.Jobs;

/// <summary>What a worker and its claims share.</summary>
internal sealed record WorkerParts(
    ILoomStore Store,
    JobKeys Keys,
    JobWorkerOptions Options,
    QueueView View,
    WorkerLease Lease,
    ILogger Log
);
