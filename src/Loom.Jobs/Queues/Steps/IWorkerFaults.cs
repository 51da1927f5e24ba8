namespace Loom.Jobs;

/// <summary>
/// The faults that a test can inject into workers. The clock of Loom.Testing implements this interface, because the
/// clock is all that a worker knows of a test.
/// </summary>
internal interface IWorkerFaults
{
    /// <summary>Whether a worker returns a job to its queue after each step, so that the workflow is replayed.</summary>
    bool ReplaysAfterEachStep { get; }

    /// <summary>Whether a worker drops a job after each step that it has recorded, as if the worker had died.</summary>
    bool KillsAfterEachStep { get; }

    /// <summary>
    /// Ends a pause of the worker's process. A worker calls it when it is told to stop, so that a test which ends during
    /// a pause does not hang.
    /// </summary>
    void EndPause();
}
