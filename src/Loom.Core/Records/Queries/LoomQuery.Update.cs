using System.ComponentModel;
using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

// The update of more records than one transaction holds.
public partial class LoomQuery<TKey, TValue>
{
    /// <summary>
    /// Changes any number of records, in transactions of up to 1,000, for example to fill a new property. It changes each
    /// record once, and loses no concurrent write. It is not atomic.
    /// </summary>
    /// <remarks>
    /// <para>The steps go through the records in the order of the map's keys, whatever the order of the query is. Each step
    /// is durable, and changes the records that match the query at that moment. A record that is inserted meanwhile, or
    /// starts to match meanwhile, may be left out.</para>
    /// <para>As in any update, a record keeps its time to live, and the JSON properties that your type does not know. It
    /// is written only if its stored bytes change. So <c>record => record</c> stores new defaults and upgrades older
    /// versions, and leaves the other records alone. The method cannot be called inside a transaction.</para>
    /// </remarks>
    /// <param name="update">
    /// Gets the value of a record, and returns its new value, which must not be null. It may run several times for one
    /// record, so it must have no other effects. At most one of its results is written.
    /// </param>
    /// <param name="name">
    /// Makes the update run once for this map, however many servers call it. Loom stores the position with each step, so
    /// a call goes on where an earlier one has stopped. All callers return when the update is done, and later calls
    /// return at once. Such a call also waits through an outage of the cluster, until it is cancelled. A name has up to
    /// 100 characters and no slash. If the function is safe to apply twice to a record, you can pass
    /// <see cref="LoomUpdate.Idempotent"/> instead. Then nothing is stored, and each call starts at the first record.
    /// </param>
    /// <param name="progress">Gets the number of records that are changed so far, after each step.</param>
    /// <param name="cancellationToken">Stops this call. What is changed by then stays changed.</param>
    /// <returns>How many records were changed. With a name, that is the total of all calls with this name.</returns>
    /// <exception cref="OutcomeUnknownException">
    /// The update has stopped halfway. The message says how far it has come, and the inner exception says why.
    /// </exception>
    /// <exception cref="LoomException">
    /// The update has stopped before it changed a record. If the function has thrown, the code is InvalidRequest, the
    /// message names the record, and the inner exception is that of the function.
    /// </exception>
    /// <exception cref="InvalidOperationException">The name was used with another filter on this map.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// long changed = await names.UpdateInStepsAsync(text => text.Trim(), name: "trim");
    /// </code>
    /// </example>
    [OverloadResolutionPriority(2)]
    public Task<long> UpdateInStepsAsync(
        Func<TValue, TValue> update,
        string name,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        return UpdateInStepsAsync((_, value) => update(value), name, progress, cancellationToken);
    }

    /// <summary>Changes any number of records in steps, with a function that gets the key of each record too.</summary>
    /// <inheritdoc cref="UpdateInStepsAsync(Func{TValue, TValue}, string, IProgress{long}, CancellationToken)"/>
    public Task<long> UpdateInStepsAsync(
        Func<TKey, TValue, TValue> update,
        string name,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        ArgumentNullException.ThrowIfNull(name);
        string? storedName = name == LoomUpdate.Idempotent ? null : name;
        return new SteppedUpdate<TKey, TValue>(Model, update, storedName, progress).RunAsync(cancellationToken);
    }

    /// <summary>
    /// Changes any number of records in steps, with a function that changes the object that it gets and returns nothing.
    /// The records must be of a class, because the function would get only a copy of a struct.
    /// </summary>
    /// <inheritdoc cref="UpdateInStepsAsync(Func{TValue, TValue}, string, IProgress{long}, CancellationToken)"/>
    public Task<long> UpdateInStepsAsync(
        Action<TValue> update,
        string name,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        if (typeof(TValue).IsValueType)
        {
            throw UpdateErrors.ChangesCopy(typeof(TValue), nameof(update));
        }

        return UpdateInStepsAsync(Change, name, progress, cancellationToken);

        TValue Change(TValue value)
        {
            update(value);
            return value;
        }
    }

    /// <summary>
    /// Makes an <c>async</c> function an error of the compiler. It would otherwise become <c>async void</c>, and its
    /// changes would come after the record was stored.
    /// </summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    [Obsolete(UpdateErrors.AsyncFunction, error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(1)]
    public Task<long> UpdateInStepsAsync(
        Func<TValue, Task> update,
        string name,
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException(UpdateErrors.AsyncFunction);

    /// <summary>Gives a call without a name a compile error that explains the choice.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    [Obsolete(UpdateErrors.NoName, error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-1)]
    public Task<long> UpdateInStepsAsync(Func<TValue, TValue> update, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException(UpdateErrors.NoName);

    /// <summary>Gives a call without a name a compile error that explains the choice.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    [Obsolete(UpdateErrors.NoName, error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-2)]
    public Task<long> UpdateInStepsAsync(
        Func<TKey, TValue, TValue> update,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException(UpdateErrors.NoName);

    /// <summary>Gives a call without a name a compile error that explains the choice.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    [Obsolete(UpdateErrors.NoName, error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    [OverloadResolutionPriority(-2)]
    public Task<long> UpdateInStepsAsync(Action<TValue> update, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException(UpdateErrors.NoName);
}
