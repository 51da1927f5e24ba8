using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

// The write of more records than one transaction holds.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Inserts any number of records, for example to fill the map from another database. That is several
    /// times as fast as a put for each. It is not atomic: the records are stored in their order, in transactions of up
    /// to 1,000.
    /// </summary>
    /// <remarks>
    /// A record that exists stops the load, unless you pass <c>overwrite: true</c>. Other callers see the records as they
    /// arrive. For all or nothing, insert the records in one <c>CommitAsync</c>.
    /// </remarks>
    /// <param name="values">The records. They are read once, and only about 1 MiB of them is held at a time.</param>
    /// <param name="keyOf">Returns the key of a record. Each record needs its own.</param>
    /// <param name="cancellationToken">Stops the load. The records that were sent by then stay.</param>
    /// <returns>How many records were written. All of them are durable.</returns>
    /// <exception cref="ArgumentException">Two records have the same key. Loom compares each key with about the last
    /// 100,000. If two are further apart, the later one meets a record that exists.</exception>
    /// <exception cref="LoomException">RecordExists, if the map has one of the keys and the load may not overwrite.</exception>
    /// <exception cref="OutcomeUnknownException">
    /// The load has stopped after it had stored some records. The message says how many, and the inner exception says
    /// why. Any other error comes before the first record is stored.
    /// </exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;int, string&gt; words = store.Map&lt;int, string&gt;("words");
    /// long written = await words.LoadAsync(["a", "bb", "ccc"], word => word.Length);
    /// </code>
    /// </example>
    public Task<long> LoadAsync(
        IEnumerable<TValue> values,
        Func<TValue, TKey> keyOf,
        CancellationToken cancellationToken = default
    ) => LoadAsync(values, keyOf, overwrite: false, cancellationToken);

    /// <inheritdoc cref="LoadAsync(IEnumerable{TValue}, Func{TValue, TKey}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public Task<long> LoadAsync(
        IAsyncEnumerable<TValue> values,
        Func<TValue, TKey> keyOf,
        CancellationToken cancellationToken = default
    ) => LoadAsync(values, keyOf, overwrite: false, cancellationToken);

    /// <summary>
    /// Stores any number of records in transactions of up to 1,000, and replaces those that exist if you tell it to. It is
    /// not atomic.
    /// </summary>
    /// <param name="values">The records. They are read once, and only about 1 MiB of them is held at a time.</param>
    /// <param name="keyOf">Returns the key of a record. Each record needs its own.</param>
    /// <param name="overwrite">Whether a record replaces one that exists. The load is then safe to repeat, but it undoes what
    /// others have written under those keys.</param>
    /// <param name="cancellationToken">Stops the load. The records that were sent by then stay.</param>
    /// <inheritdoc cref="LoadAsync(IEnumerable{TValue}, Func{TValue, TKey}, CancellationToken)"/>
    public Task<long> LoadAsync(
        IEnumerable<TValue> values,
        Func<TValue, TKey> keyOf,
        bool overwrite,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(values);
        return LoadAsync(values.ToAsyncEnumerable(), keyOf, overwrite, cancellationToken);
    }

    /// <inheritdoc cref="LoadAsync(IEnumerable{TValue}, Func{TValue, TKey}, bool, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public Task<long> LoadAsync(
        IAsyncEnumerable<TValue> values,
        Func<TValue, TKey> keyOf,
        bool overwrite,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(values);
        ArgumentNullException.ThrowIfNull(keyOf);
        return new MapLoader<TKey, TValue>(Layout, writer, overwrite, cancellationToken).RunAsync(values, keyOf);
    }
}
