using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// A LINQ query of one map. It runs in the store, on the stored bytes, and has the answer of LINQ to objects. Loom picks
/// an index for it, which changes only its speed. A query never changes, and is safe from any thread.
/// </summary>
/// <remarks>
/// <para>Without a sort, results are in the order of the map's keys, which also break ties. Text sorts without regard to case
/// and accents, in the same way on every server. Nothing is read until a call such as <see cref="ToListAsync"/>. Each such
/// call reads one revision, and is linearizable unless <see cref="WithConsistency"/> says less.</para>
/// <para>Errors: <see cref="NotSupportedException"/> names a part of a lambda that the store cannot compute. Call
/// <see cref="AsAsyncEnumerable"/> before it to go on in C#. <see cref="ArgumentException"/>: a bound is a local time.
/// <see cref="LoomErrorCode.Compacted"/>: the revision was compacted before the call ended, so begin again.
/// <see cref="LoomErrorCode.UnreadableRecord"/> names a record of another type, and
/// <see cref="LoomErrorCode.OutdatedMap"/> one of a higher version.</para>
/// </remarks>
/// <example>
/// <code>
/// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
/// List&lt;string&gt; first = await names.Where(name => name.Length > 3).OrderBy(name => name).Take(20).ToListAsync();
/// </code>
/// </example>
/// <typeparam name="T">The type of the results.</typeparam>
public partial class LoomQuery<T>
{
    // An expression finds the operators of these types by their names, which a native program would otherwise lack
    // (findings/native-expression-decimal.sh).
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicMethods, typeof(decimal))]
    internal LoomQuery(QueryModel model) => Model = model;

    internal QueryModel Model { get; }

    /// <summary>Keeps the results that meet a condition. A further call adds a condition that must hold too.</summary>
    public LoomQuery<T> Where(Expression<Func<T, bool>> predicate) => new(Model.Where(predicate));

    /// <summary>Sorts by a value, the smallest first. Null comes before all values.</summary>
    public LoomQuery<T> OrderBy<TBy>(Expression<Func<T, TBy>> key) => new(Model.OrderBy(key, isDescending: false));

    /// <summary>Sorts by a value, the largest first. Null comes after all values.</summary>
    public LoomQuery<T> OrderByDescending<TBy>(Expression<Func<T, TBy>> key) =>
        new(Model.OrderBy(key, isDescending: true));

    /// <summary>Sorts the results that tie so far by a further value, the smallest first.</summary>
    /// <exception cref="InvalidOperationException">The query has no OrderBy.</exception>
    public LoomQuery<T> ThenBy<TBy>(Expression<Func<T, TBy>> key) => new(Model.ThenBy(key, isDescending: false));

    /// <summary>Sorts the results that tie so far by a further value, the largest first.</summary>
    /// <exception cref="InvalidOperationException">The query has no OrderBy.</exception>
    public LoomQuery<T> ThenByDescending<TBy>(Expression<Func<T, TBy>> key) =>
        new(Model.ThenBy(key, isDescending: true));

    /// <summary>Reverses the order. Without a sort, that gives the highest key first.</summary>
    public LoomQuery<T> Reverse() => new(Model.Reverse());

    /// <summary>Leaves out the first results. They are still read, so for deep pages use <see cref="ToPageAsync"/>.</summary>
    public LoomQuery<T> Skip(int count) => new(Model.Skipping(count));

    /// <summary>Keeps only the first results. No filter and no sort can follow.</summary>
    public LoomQuery<T> Take(int count) => new(Model.Taking(count));

    /// <summary>
    /// Turns each result into another. The last Select of a query runs in C#, on the returned records only, so it may call
    /// any method. What a later filter or sort uses of it must be a value that the store can compute.
    /// </summary>
    public LoomQuery<TResult> Select<TResult>(Expression<Func<T, TResult>> selector) => new(Model.Select(selector));

    /// <summary>Keeps the results of one derived type, which needs its <c>[JsonDerivedType]</c>.</summary>
    public LoomQuery<TDerived> OfType<TDerived>()
        where TDerived : T =>
        new(
            Model.Where(Expression.TypeIs(Model.Element, typeof(TDerived))) with
            {
                Element = Expression.Convert(Model.Element, typeof(TDerived)),
            }
        );

    /// <summary>
    /// Leaves out each result that equals an earlier one. The results must be single values, or anonymous objects or tuples
    /// of them. The distinct results may take 64 MiB, which is enough for about 100,000.
    /// </summary>
    public LoomQuery<T> Distinct() => new(Model.GroupBy(Model.Element, group: null));

    /// <summary>
    /// Groups the results by a value, or by an anonymous object of several. Go on with <see cref="Select"/>, and use the Key,
    /// Count, Sum, Min, Max and Average of each group. The groups may take 64 MiB, which is enough for about 70,000.
    /// </summary>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// var lengths = await names.GroupBy(name => name.Length).Select(g => new { g.Key, Count = g.Count() }).ToListAsync();
    /// </code>
    /// </example>
    public LoomQuery<IGrouping<TBy, T>> GroupBy<TBy>(Expression<Func<T, TBy>> key) =>
        GroupBy<TBy>((LambdaExpression)key);

    /// <summary>Groups a value of each result by another, so that <c>group.Sum()</c> adds up those values.</summary>
    public LoomQuery<IGrouping<TBy, TElement>> GroupBy<TBy, TElement>(
        Expression<Func<T, TBy>> key,
        Expression<Func<T, TElement>> element
    ) =>
        new(
            Model
                .Select(element)
                .GroupBy(Model.BodyOf(key), Expression.Parameter(typeof(IGrouping<TBy, TElement>), "group"))
        );

    /// <summary>Makes a call of SelectMany an error of the compiler that says what to write.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    [Obsolete(QueryErrors.SelectMany, error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public LoomQuery<TResult> SelectMany<TResult>(Expression<Func<T, IEnumerable<TResult>>> selector) =>
        throw new NotSupportedException(QueryErrors.SelectMany);

    /// <summary>Returns the same query with another consistency, such as <see cref="ReadConsistency.Local"/>.</summary>
    public LoomQuery<T> WithConsistency(ReadConsistency consistency) =>
        new(Model with { Source = Model.Source with { Consistency = consistency } });

    /// <summary>
    /// Returns the same query at a fixed revision, so that several calls see the same state. A call waits until this
    /// replica has the revision. <see cref="ILoomStore.ReadBarrierAsync"/> returns the newest one.
    /// Never take the revision from a visitor, who could then read records that were deleted or made private.
    /// </summary>
    public LoomQuery<T> AtRevision(Revision revision)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(revision.Number, 1, nameof(revision));
        return new(Model with { Source = Model.Source with { At = revision } });
    }

    /// <summary>Returns the same query for the reader of a transaction.</summary>
    internal QueryModel Through(LoomTransaction transaction)
    {
        transaction.RequireStore(Model.Source.Writer.Store, "map", Model.Map.Indexes.Name);
        return Model with { Source = Model.Source with { Reader = transaction.Reader } };
    }

    private protected LoomQuery<IGrouping<TBy, T>> GroupBy<TBy>(LambdaExpression key) =>
        new(Model.GroupBy(Model.BodyOf(key), Expression.Parameter(typeof(IGrouping<TBy, T>), "group")));
}
