namespace Loom.Server.Cli.Revert;

/// <summary>What a revert does with a key that a wrong transaction has written.</summary>
internal enum RevertAction
{
    /// <summary>The key is as it should be.</summary>
    None,
    Restore,
    Change,
    Delete,

    /// <summary>The key is a counter of ids, and rises to the highest number that it has had.</summary>
    Raise,

    /// <summary>The key stays deleted, because its time to live would have ended by now.</summary>
    Expired,

    /// <summary>The key is left to the process that it stands for (<see cref="KeyRole.Claim"/>).</summary>
    Claim,

    /// <summary>The key is left to the application that defines its table (<see cref="KeyRole.Table"/>).</summary>
    Table,

    /// <summary>The key stays, because a later transaction has written it.</summary>
    WrittenLater,

    /// <summary>The key stays, because wrong transactions tie it to a key that was written later.</summary>
    Tied,

    /// <summary>The key cannot come back, because the lease that the application gave it has ended.</summary>
    LeaseEnded,

    /// <summary>The cluster has refused the key's write, or another write of its group.</summary>
    Refused,
}
