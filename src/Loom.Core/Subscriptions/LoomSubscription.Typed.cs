using System.Diagnostics.CodeAnalysis;
using Loom.Core.Subscriptions;

namespace Loom;

/// <summary>
/// Keeps another system, the target, up to date with a map: a SQL table, a search index or a topic. The target first
/// gets a copy of all records, and then each change in order. One process of the fleet runs the subscription at a time.
/// Derive from this class, and register it with <c>AddSubscription</c> or call <c>RunAsync</c>.
/// </summary>
/// <remarks>
/// <para>The methods are called one at a time. A batch counts as handled only when its method returns. If it throws,
/// the batch comes again after a pause, perhaps in another process.</para>
/// <para>The store remembers how far the subscription has come, and keeps the history that it still needs for
/// <see cref="SubscriptionOptions.MaxLag"/>. If it cannot continue, for example after a restore, a new copy
/// begins.</para>
/// <para>In a host, each batch gets a new instance in a new scope of services, as a web request does.</para>
/// </remarks>
/// <typeparam name="TKey">The type of the map's keys.</typeparam>
/// <typeparam name="TValue">The type of the map's values.</typeparam>
public abstract class LoomSubscription<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
    TValue
> : LoomSubscription
    where TKey : notnull
{
    private readonly LoomMap<TKey, TValue> map;

    /// <summary>Names the map and the subscription. It reads and writes nothing.</summary>
    /// <param name="map">The map whose records are delivered.</param>
    /// <param name="name">The same in every process, such as <c>sql</c>. A new name begins with a new copy.</param>
    /// <param name="version">
    /// The version of what the target gets, from 1 on. Raise it when the rows that the target already has must be
    /// written again, for example to fill a new column. The target then gets one new copy of the map, and one more if
    /// that release is rolled back. A change of your class or of the map's version never starts a copy by itself.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The name is empty, has a slash, or begins with a point. Or the version is less than 1.
    /// </exception>
    protected LoomSubscription(LoomMap<TKey, TValue> map, string name, int version = 1)
        : base((map ?? throw new ArgumentNullException(nameof(map))).Store, map.Name, name, version) => this.map = map;

    /// <summary>
    /// Reads from the target the <see cref="SubscriptionBatch{TKey, TValue}.Position"/> that you have stored last. Loom
    /// calls it before each batch, and once a minute while there is none. It shows whether a batch was applied before a
    /// crash, and whether the target or the store has lost writes since.
    /// </summary>
    /// <returns>
    /// The position, or null if none is stored yet. A target that cannot store one returns
    /// <see cref="LoomSubscription.PositionNotKept"/>.
    /// </returns>
    public abstract Task<string?> GetPositionAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Prepares the target for a copy of all records, and stores the batch's position. The batch has no changes. The
    /// target may hold rows that the map no longer has, and no delete will come for them. So delete all rows now, or
    /// mark them and delete those that are still marked at <see cref="SubscriptionBatch{TKey, TValue}.EndsCopy"/>.
    /// </summary>
    public abstract Task BeginCopyAsync(SubscriptionBatch<TKey, TValue> batch, CancellationToken cancellationToken);

    /// <summary>
    /// Applies the changes of a batch to the target, and stores the batch's position. If both happen in one transaction
    /// of the target, each change is applied exactly once. Otherwise store the position last, and expect a batch to
    /// come twice.
    /// </summary>
    /// <param name="batch">A part of the copy, or the changes of one or more whole transactions.</param>
    /// <param name="cancellationToken">Cancelled when the host stops, or when another process may take over.</param>
    public abstract Task HandleAsync(SubscriptionBatch<TKey, TValue> batch, CancellationToken cancellationToken);

    private protected sealed override Task LeadAsync(
        SubscriptionProcess process,
        LockHandle lead,
        CancellationToken ending
    ) => new SubscriptionTerm<TKey, TValue>(map, process, lead).RunAsync(ending);
}
