namespace Loom.Store;

/// <summary>Belongs to one replica, or to one client. A decorator that passes it on shows which store it wraps.</summary>
internal interface IStorePart
{
    /// <summary>The same object for all views of the store (<see cref="ILoomStore.As"/>).</summary>
    object Shared { get; }
}

/// <summary>
/// A store of Loom's own, and no decorator: a replica, a client, or a view of one. It sends its reads to the running
/// transaction by itself (<see cref="TransactionReads"/>).
/// </summary>
internal interface IStoreView : IStorePart
{
    /// <summary>This is the store of another identity.</summary>
    bool IsView { get; }

    /// <summary>
    /// Tells callers apart, with the auth revision that their rights have. While authentication is off, all callers of
    /// a replica have the empty name. Null: the store does not know the caller.
    /// </summary>
    (string Name, long Rights)? FindUser();
}
