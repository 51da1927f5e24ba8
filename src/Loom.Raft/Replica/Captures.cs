using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Replica;

/// <summary>Takes snapshots of this replica's state, for other members and for backups.</summary>
/// <remarks>
/// The applier captures the state. The loop then adds what only it knows: a term by which all of that state was
/// committed, and the configuration in force at its index (rule S3).
/// </remarks>
internal sealed class Captures(
    ReplicaOptions options,
    RaftCore core,
    CallAdmission gate,
    IReplicaLog log,
    SeededRandom random,
    List<CaptureRequested> effects
)
{
    /// <summary>
    /// Passes a request for a snapshot to the applier, or completes it with null if this replica may not give its state
    /// away.
    /// </summary>
    public void Take(CaptureRequested request)
    {
        if (!gate.GivesState)
        {
            request.Done(null);
            return;
        }

        effects.Add(request);
    }

    /// <summary>
    /// Completes a request for a snapshot with the captured state and its description (the manifest), or with null if
    /// that state cannot be used.
    /// </summary>
    public void Done(StateCaptured captured)
    {
        // If the log has been cut beyond the state's index, the configuration at that index is no longer known.
        if (captured.State is not { } state || !gate.GivesState || state.At.Index < log.BaseIndex)
        {
            captured.State?.Dispose();
            captured.Done(null);
            return;
        }

        Model.ConfigurationAt configuration = core.Configurations.Last(c => c.Index <= state.At.Index);
        captured.Done(
            new CapturedSnapshot(
                new SnapshotManifest(
                    random.Next() | 1,
                    options.ClusterId,
                    options.Id,
                    core.Term,
                    state.At,
                    configuration,
                    Header: default
                ),
                state
            )
        );
    }

    /// <summary>
    /// Completes with null the requests for a snapshot that the applier has not got yet, because this replica has
    /// failed.
    /// </summary>
    public void RefuseAll()
    {
        foreach (CaptureRequested capture in effects)
        {
            capture.Done(null);
        }

        effects.Clear();
    }
}
