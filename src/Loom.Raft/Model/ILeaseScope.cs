namespace Loom.Raft.Model;

/// <summary>
/// The part of the state that read leases cover (rule G9). The configuration names it by a text that only the state
/// machine understands, so that this library need not know about keys.
/// </summary>
internal interface ILeaseScope
{
    /// <summary>
    /// Returns whether applying this write may change the result of a read inside the scope. It must return true if it
    /// is not sure. The leader's consensus loop calls it, so it must not block, and must not read the state.
    /// </summary>
    /// <param name="write">The payload of a proposal, or one write of a shared entry.</param>
    bool MayBeChangedBy(ReadOnlyMemory<byte> write);
}
