namespace Loom.Core.Model;

/// <summary>
/// How a lease that Loom takes for itself differs from a lease of etcd. The values are in the log and in snapshots.
/// </summary>
[Flags]
internal enum LeaseTraits
{
    /// <summary>A lease as in etcd. All leases that an application or an etcd client grants are like this.</summary>
    None = 0,

    /// <summary>
    /// The lease only serves to expire keys, and no caller renews it. So the store ends it when its last key is
    /// overwritten or deleted, or when it has had no key within a minute of its grant.
    /// </summary>
    EndsWithKeys = 1,

    /// <summary>
    /// A lock, an election or a job worker needs the lease. It takes one of the reserved places in the cluster's limit
    /// on leases, which other leases cannot fill. If those are all taken, it takes an ordinary place and loses this
    /// trait.
    /// </summary>
    Reserved = 2,

    All = EndsWithKeys | Reserved,
}
