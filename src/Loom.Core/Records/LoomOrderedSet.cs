using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// The records of a map in one order: by their keys (<see cref="LoomMap{TKey, TValue}"/>), or by an index
/// (<see cref="LoomIndex{TBy, TKey, TValue}"/>). Its methods choose a range, and read nothing yet.
/// </summary>
/// <typeparam name="TBy">What the records are ordered by. Strings are in the order of their UTF-8 bytes.</typeparam>
/// <typeparam name="TKey">The key of the map.</typeparam>
/// <typeparam name="TValue">The value of the map.</typeparam>
public abstract class LoomOrderedSet<TBy, TKey, TValue>
{
    private readonly KeyFormat format;

    private protected LoomOrderedSet(Selection<TKey, TValue> source, KeyFormat format)
    {
        Source = source;
        this.format = format;
    }

    private protected Selection<TKey, TValue> Source { get; }

    private KeyRange Whole => KeyText.Prefix(Source.Prefix);

    /// <summary>Selects all records.</summary>
    public LoomQuery<TKey, TValue> All() => Query(Whole);

    /// <summary>Streams all records in order, from one revision. To filter or to page, start with <see cref="All"/>.</summary>
    public async IAsyncEnumerable<LoomRecord<TKey, TValue>> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (
            LoomRecord<TKey, TValue> record in All().WithCancellation(cancellationToken).ConfigureAwait(false)
        )
        {
            yield return record;
        }
    }

    /// <inheritdoc cref="LoomQuery{TKey, TValue}.CountAsync"/>
    public ValueTask<long> CountAsync(CancellationToken cancellationToken = default) =>
        All().CountAsync(cancellationToken);

    /// <summary>Selects the records whose key, or indexed value, equals <paramref name="value"/>.</summary>
    public LoomQuery<TKey, TValue> EqualTo(TBy value) => Exactly(format.Write(value));

    /// <summary>Selects the records whose key, or indexed value, comes after <paramref name="value"/>.</summary>
    public LoomQuery<TKey, TValue> GreaterThan(TBy value) => Query(Whole with { Start = PlaceAfter(value) });

    /// <summary>
    /// Selects the records whose key, or indexed value, is <paramref name="value"/> or comes after it.
    /// </summary>
    public LoomQuery<TKey, TValue> GreaterThanOrEqualTo(TBy value) => Query(Whole with { Start = Place(value) });

    /// <summary>Selects the records whose key, or indexed value, comes before <paramref name="value"/>.</summary>
    public LoomQuery<TKey, TValue> LessThan(TBy value) => Query(Whole with { End = Place(value) });

    /// <summary>
    /// Selects the records whose key, or indexed value, is <paramref name="value"/> or comes before it.
    /// </summary>
    public LoomQuery<TKey, TValue> LessThanOrEqualTo(TBy value) => Query(Whole with { End = PlaceAfter(value) });

    /// <summary>
    /// Selects the records from <paramref name="first"/> up to, but not including, <paramref name="end"/>.
    /// </summary>
    public LoomQuery<TKey, TValue> InRange(TBy first, TBy end) => Query(new KeyRange(Place(first), Place(end)));

    /// <summary>
    /// Selects the records from <paramref name="first"/> through <paramref name="last"/>, both included, as in SQL.
    /// </summary>
    public LoomQuery<TKey, TValue> Between(TBy first, TBy last) => Query(new KeyRange(Place(first), PlaceAfter(last)));

    /// <summary>
    /// Selects the records whose tuple begins with these whole parts: <c>WithLeadingParts("ann")</c> for ("ann", 7).
    /// </summary>
    /// <exception cref="ArgumentException">A part has another type than the tuple has there.</exception>
    public LoomQuery<TKey, TValue> WithLeadingParts(params object?[] parts) => Exactly(format.WriteFirst(parts));

    /// <summary>Selects the records whose string begins with a text. Of a tuple, the first part counts.</summary>
    /// <exception cref="InvalidOperationException">The order does not begin with a string.</exception>
    public LoomQuery<TKey, TValue> StartsWith(string text) =>
        format.BeginsWithText
            ? Query(
                KeyText.Prefix(
                    Source.Prefix + format.WriteFirst([text ?? throw new ArgumentNullException(nameof(text))])
                )
            )
            : throw new InvalidOperationException(
                $"{typeof(TBy).Name} does not begin with a string, so it has no prefix. Use Between or WithLeadingParts."
            );

    /// <summary>Returns the first key that a record or an index entry with this value can have.</summary>
    private byte[] Place(TBy value) => KeyText.Bytes(Source.Prefix + format.Write(value));

    /// <summary>Returns the first key after all records or index entries with this value.</summary>
    private byte[] PlaceAfter(TBy value) =>
        KeyText.Bytes(Source.Prefix + format.Write(value) + KeyFormat.AfterSeparator);

    private LoomQuery<TKey, TValue> Exactly(string text) =>
        Query(
            new KeyRange(
                KeyText.Bytes(Source.Prefix + text),
                KeyText.Bytes(Source.Prefix + text + KeyFormat.AfterSeparator)
            )
        );

    private LoomQuery<TKey, TValue> Query(KeyRange range) => new(Source with { Range = range });
}
