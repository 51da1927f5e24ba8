namespace Loom.Raft.Model;

/// <summary>
/// The part of the state that read leases cover (G9). The configuration names it by a text that only the state machine
/// understands, so this library knows nothing of keys.
/// </summary>
internal interface ILeaseScope
{
    /// <summary>
    /// Whether applying this write may change the result of a read inside the scope. It must return true where it is not
    /// sure. The leader's loop calls it, so it must not block, and must not read the state.
    /// </summary>
    /// <param name="write">The payload of a proposal, or one write of a shared entry.</param>
    bool MayBeChangedBy(ReadOnlyMemory<byte> write);
}
