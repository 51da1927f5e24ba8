using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Loom.Core.Records;

namespace Loom;

// The declaration of indexes.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Declares a secondary index, by which you can find and order records. Add all of them before the first write of
    /// this object, and 16 at most. A map that is registered with <c>AddMap</c> builds a new or changed index by
    /// itself. For any other map that has records already, call <see cref="LoomIndex{TBy, TKey, TValue}.RebuildAsync"/>
    /// once.
    /// </summary>
    /// <remarks>
    /// The lambdas never run. Loom translates them, and computes the values from each record's JSON, so that all
    /// servers agree. They may use stored members, constants, comparisons, <c>ToLowerInvariant</c>,
    /// <c>ToUpperInvariant</c>, <c>Trim</c> and lengths. Null passes through, so write <c>!.</c> in place of <c>?.</c>.
    /// </remarks>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; emails = store.Map&lt;long, string&gt;("emails");
    /// LoomIndex&lt;string, long, string&gt; byEmail = emails.AddIndex("email", email => email.ToLowerInvariant(), unique: true);
    /// LoomRecord&lt;long, string&gt;? ann = await byEmail.EqualTo("ann@example.com").FirstOrDefaultAsync();
    /// </code>
    /// </example>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The indexed value. Null leaves the record out.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<TBy, TKey, TValue> AddIndex<TBy>(
        string name,
        Expression<Func<TValue, TBy?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(name, list: null, [select], unique, where);
    }

    /// <summary>
    /// Declares an index whose selector also gets the record's key, for example to find records by its second part.
    /// For several parts, return <c>ValueTuple.Create(key.Tenant, user.Email)</c>.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The indexed value. Null leaves the record out.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<TBy, TKey, TValue> AddIndex<TBy>(
        string name,
        Expression<Func<TKey, TValue, TBy?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(name, list: null, [select], unique, where);
    }

    /// <summary>Declares a composite index of two parts, such as the customer and the date of an order.</summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">The part by which the index is sorted first.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<(T1, T2), TKey, TValue> AddIndex<T1, T2>(
        string name,
        Expression<Func<TValue, T1>> first,
        Expression<Func<TValue, T2>> second,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return Add<(T1, T2)>(name, list: null, [first, second], unique, where);
    }

    /// <summary>
    /// Declares a composite index of three parts. For up to seven, let one selector return <c>ValueTuple.Create</c>.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">The part by which the index is sorted first.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="third">The part that sorts records with the same first two parts.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<(T1, T2, T3), TKey, TValue> AddIndex<T1, T2, T3>(
        string name,
        Expression<Func<TValue, T1>> first,
        Expression<Func<TValue, T2>> second,
        Expression<Func<TValue, T3>> third,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        ArgumentNullException.ThrowIfNull(third);
        return Add<(T1, T2, T3)>(name, list: null, [first, second, third], unique, where);
    }

    /// <summary>
    /// Declares an index with several values for a record, such as its tags. A query gives a record once for each of
    /// its values in the range. The values of one record may have 60,000 bytes in all its indexes together.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">A stored list, on which you may call <c>Where</c> and <c>Select</c>. Nulls and
    /// repetitions are left out.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<TBy, TKey, TValue> AddListIndex<TBy>(
        string name,
        Expression<Func<TValue, IEnumerable<TBy?>?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add<TBy>(name, select, [], unique, where);
    }

    /// <summary>
    /// Declares a composite index with an entry for each element of a list, such as each tag of a post with its date.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">A stored list, on which you may call <c>Where</c> and <c>Select</c>.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a tuple with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex<(T1, T2), TKey, TValue> AddListIndex<T1, T2>(
        string name,
        Expression<Func<TValue, IEnumerable<T1>?>> first,
        Expression<Func<TValue, T2>> second,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return Add<(T1, T2)>(name, first, [second], unique, where);
    }

    // An expression finds the operators of decimal by their names, which a native program would otherwise lack
    // (findings/native-expression-decimal.sh).
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicMethods, typeof(decimal))]
    private LoomIndex<TBy, TKey, TValue> Add<TBy>(
        string name,
        LambdaExpression? list,
        LambdaExpression[] parts,
        bool unique,
        LambdaExpression? where
    )
    {
        MapIndexes.CheckName(name);
        KeyFormat format = new(typeof(TBy), isIndexed: true);
        IndexLayout index = Layout.AddIndex(name, format, unique, list, parts, where);
        return new LoomIndex<TBy, TKey, TValue>(Source with { Index = index }, format);
    }
}
