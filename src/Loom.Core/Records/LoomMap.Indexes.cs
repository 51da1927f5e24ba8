using System.Linq.Expressions;
using Loom.Core.Records;

namespace Loom;

// The declaration of indexes.
public partial class LoomMap<TKey, TValue>
{
    /// <summary>
    /// Declares an index, which makes queries faster that filter or sort by its value. Add all of them before the first write of
    /// this object, and 16 at most. The store builds a new or changed index in the background. That starts with the
    /// host if the map is registered with <c>AddMap</c>, and otherwise with the first put, or the first query that needs it.
    /// </summary>
    /// <remarks>
    /// The lambdas never run. Loom translates them, and computes the values from each record's JSON, so that all
    /// servers agree. They may use what a query may, but no captured variables. A query uses the index if it has the same
    /// expression. Null passes through, so write <c>!.</c> in place of <c>?.</c>.
    /// </remarks>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; emails = store.Map&lt;long, string&gt;("emails");
    /// emails.AddIndex("email", email => email.ToLowerInvariant(), unique: true);
    /// bool isTaken = await emails.AnyAsync(email => email.ToLowerInvariant() == "ann@example.com");
    /// </code>
    /// </example>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The indexed value, which may be null.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddIndex<TBy>(
        string name,
        Expression<Func<TValue, TBy?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add(name, [typeof(TBy)], list: null, [select], unique, where);
    }

    /// <summary>
    /// Declares an index whose selector also gets the record's key, for example to find records by its second part.
    /// For several parts, return <c>ValueTuple.Create(key.Tenant, user.Email)</c>.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">The indexed value, which may be null.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddIndex<TBy>(
        string name,
        Expression<Func<TKey, TValue, TBy?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add(name, [typeof(TBy)], list: null, [select], unique, where);
    }

    /// <summary>Declares a composite index of two parts, such as the customer and the date of an order.</summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">The part by which the index is sorted first.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddIndex<T1, T2>(
        string name,
        Expression<Func<TValue, T1>> first,
        Expression<Func<TValue, T2>> second,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return Add(name, [typeof(T1), typeof(T2)], list: null, [first, second], unique, where);
    }

    /// <summary>
    /// Declares a composite index of three parts. For up to seven, let one selector return <c>ValueTuple.Create</c>.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">The part by which the index is sorted first.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="third">The part that sorts records with the same first two parts.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddIndex<T1, T2, T3>(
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
        return Add(name, [typeof(T1), typeof(T2), typeof(T3)], list: null, [first, second, third], unique, where);
    }

    /// <summary>
    /// Declares an index with several values for a record, such as its tags. It serves queries that call <c>Contains</c> or
    /// <c>Any</c> on that list. The values of one record may have 65,535 bytes in all its indexes together.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="select">A stored list, or the keys or values of a dictionary, on which you may call <c>Where</c> and
    /// <c>Select</c>. Repetitions are left out.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddListIndex<TBy>(
        string name,
        Expression<Func<TValue, IEnumerable<TBy?>?>> select,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(select);
        return Add(name, [typeof(TBy)], select, [], unique, where);
    }

    /// <summary>
    /// Declares a composite index with an entry for each element of a list, such as each tag of a post with its date.
    /// </summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">A stored list, on which you may call <c>Where</c> and <c>Select</c>.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>. As in SQL, a value with a null in it collides with nothing.</param>
    /// <param name="where">Which records are in the index. By default, all are. Only a query with that condition can use it.</param>
    /// <exception cref="InvalidOperationException">This object has written already, or has 16 indexes.</exception>
    /// <exception cref="NotSupportedException">A lambda cannot be computed from the stored JSON.</exception>
    public LoomIndex AddListIndex<T1, T2>(
        string name,
        Expression<Func<TValue, IEnumerable<T1>?>> first,
        Expression<Func<TValue, T2>> second,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return Add(name, [typeof(T1), typeof(T2)], first, [second], unique, where);
    }

    /// <summary>Declares a composite index with an entry for each element of a list, whose second part also gets the key.</summary>
    /// <param name="name">The name of the index, without a slash.</param>
    /// <param name="first">A stored list, on which you may call <c>Where</c> and <c>Select</c>.</param>
    /// <param name="second">The part that sorts records with the same first part.</param>
    /// <param name="unique">Whether a write that gives two records the same value throws
    /// <see cref="UniqueViolationException"/>.</param>
    /// <param name="where">Which records are in the index. By default, all are.</param>
    public LoomIndex AddListIndex<T1, T2>(
        string name,
        Expression<Func<TValue, IEnumerable<T1>?>> first,
        Expression<Func<TKey, TValue, T2>> second,
        bool unique = false,
        Expression<Func<TValue, bool>>? where = null
    )
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(second);
        return Add(name, [typeof(T1), typeof(T2)], first, [second], unique, where);
    }

    private LoomIndex Add(
        string name,
        Type[] types,
        LambdaExpression? list,
        LambdaExpression[] parts,
        bool unique,
        LambdaExpression? where
    )
    {
        MapIndexes.CheckName(name);
        return new(writer, Layout.Indexes, Layout.AddIndex(name, types, unique, list, parts, where));
    }
}
