namespace Loom.Store.State;

/// <summary>
/// Answers the questions about leases that authorization has. A lease that does not exist permits everything.
/// </summary>
internal interface ILeaseKeys
{
    /// <summary>
    /// Returns whether a user may end a lease or attach keys to it, which needs permission to write all its keys. A
    /// lease without keys may be used only by its owner, if it has one.
    /// </summary>
    bool MayUse(long lease, string user, PermissionRanges ranges);

    /// <summary>Returns whether these ranges permit reading all keys of a lease.</summary>
    bool MayReadKeys(long lease, PermissionRanges ranges);
}
