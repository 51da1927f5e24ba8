using System.Diagnostics.Metrics;
using Loom.Store.Model;

namespace Loom;

/// <summary>The leases of a replica or a client. A decorator that passes them on shows which store it wraps.</summary>
internal interface IStorePart
{
    /// <summary>The same object for all views of the store (<see cref="ILoomStore.As"/>).</summary>
    object Shared { get; }

    StoreHistory History { get; }

    /// <summary>For what runs on the store, such as workers. Null: the store measures nothing.</summary>
    Meter? Meter { get; }
}

/// <summary>
/// A store of Loom's own, and no decorator: a replica, a client, or a view of one. It sends its reads to the running
/// transaction by itself (<see cref="TransactionReads"/>).
/// </summary>
internal interface IStoreView
{
    /// <inheritdoc cref="IStorePart.Shared"/>
    object Shared { get; }

    StoreHistory History { get; }

    /// <summary>In ns. 0: a client would need a round trip for it.</summary>
    long ClusterTime => 0;

    /// <summary>This is the store of another identity.</summary>
    bool IsView { get; }

    /// <summary>
    /// Tells callers apart, with the auth revision that their rights have. While authentication is off, all callers of
    /// a replica have the empty name. Null: the store does not know the caller.
    /// </summary>
    (string Name, long Rights)? FindUser();
}

internal static class StoreViews
{
    /// <summary>What all views of a store share. A decorator shares nothing.</summary>
    public static object Shared(this ILoomStore store) => store is IStoreView view ? view.Shared : store;

    /// <summary>A caller takes it before the read whose result it will rely on.</summary>
    public static StoreHistory History(this ILoomStore store) =>
        store is IStoreView view ? view.History : (store.Leases as IStorePart)?.History ?? StoreHistory.Endless;
}
