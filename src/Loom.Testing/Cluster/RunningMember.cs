using Loom.Store.Replica;
using Loom.Testing.Clock;

namespace Loom.Testing.Cluster;

/// <summary>
/// A member from its start to its crash, with its store and the simulated processes that use it. Use it only under the
/// cluster's lock.
/// </summary>
internal sealed class RunningMember : IAsyncDisposable
{
    private readonly SteppedMember member;
    private readonly TestClock clock;
    private readonly StoreReplica replica;
    private readonly List<LoomTestProcess> processes = [];

    public RunningMember(
        SteppedMember member,
        ConsensusLoop loop,
        WritesInFlight writes,
        TestClock clock,
        LoomOptions options
    )
    {
        this.member = member;
        this.clock = clock;
        Node = new MemoryNode(member, loop, writes, clock.Gate);
        replica = new StoreReplica(Node, member.Machine, options, time: new MaintenanceTime(clock));
        Store = StartProcess().Store;
    }

    public MemoryNode Node { get; }

    /// <summary>The store of the test itself.</summary>
    public LoomStore Store { get; }

    public LoomTestProcess StartProcess()
    {
        LoomTestProcess process = new(replica, clock);
        processes.Add(process);
        return process;
    }

    /// <summary>
    /// Kills the member and its processes at once. Call <see cref="DisposeAsync"/> afterwards, outside of the lock.
    /// </summary>
    public void Crash()
    {
        processes.ForEach(static process => process.Kill());
        member.Crash();
    }

    /// <summary>
    /// Ends the background tasks and the watches of the store after a crash. They can no longer write anything.
    /// </summary>
    public ValueTask DisposeAsync() => replica.DisposeAsync();
}
