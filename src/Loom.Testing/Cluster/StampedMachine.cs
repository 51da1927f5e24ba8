using Loom.Raft;

namespace Loom.Testing.Cluster;

/// <summary>
/// Wraps Loom's real state machine, and replaces the cluster time of each entry with that of <see cref="LeaseTime"/>.
/// So leases follow the test's clock, and not the time of consensus.
/// </summary>
internal sealed class StampedMachine(IReplicatedStateMachine machine, LeaseTime time) : IReplicatedStateMachine
{
    public void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        CommittedEntry[] stamped = new CommittedEntry[entries.Length];
        for (int i = 0; i < entries.Length; i++)
        {
            stamped[i] = entries[i] with { ClusterTime = time.StampOf(entries[i].Index) };
        }

        machine.ApplyBatch(stamped, results);
    }

    public StateCheckpoint? Open(StateOrigin origin) => machine.Open(origin);

    public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed) =>
        machine.BeginCheckpoint(at, completed);

    public IStateSnapshot CaptureSnapshot(StatePosition at) => machine.CaptureSnapshot(at);

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header) =>
        machine.BeginInstall(at, header);

    public void Switch(IStateInstallation installation) => machine.Switch(installation);

    public void Condemn() => machine.Condemn();

    public void Close() => machine.Close();
}
