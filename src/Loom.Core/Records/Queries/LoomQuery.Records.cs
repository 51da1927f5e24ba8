using System.Linq.Expressions;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// A query whose results are still the records of its map. So its lambdas can also take the key, as in
/// <c>Where((key, order) => key.Tenant == tenant)</c>, and it can delete and update what it finds.
/// </summary>
/// <inheritdoc cref="LoomQuery{T}" path="/remarks"/>
/// <typeparam name="TKey">The key of the map.</typeparam>
/// <typeparam name="TValue">The value of the map.</typeparam>
public partial class LoomQuery<TKey, TValue> : LoomQuery<TValue>
{
    internal LoomQuery(QueryModel model)
        : base(model) { }

    /// <inheritdoc cref="LoomQuery{T}.Where"/>
    public new LoomQuery<TKey, TValue> Where(Expression<Func<TValue, bool>> predicate) => new(Model.Where(predicate));

    /// <summary>Keeps the records whose key and value meet a condition. One on the first parts of the key needs no index.</summary>
    public LoomQuery<TKey, TValue> Where(Expression<Func<TKey, TValue, bool>> predicate) => new(Model.Where(predicate));

    /// <inheritdoc cref="LoomQuery{T}.OrderBy"/>
    public new LoomQuery<TKey, TValue> OrderBy<TBy>(Expression<Func<TValue, TBy>> key) =>
        new(Model.OrderBy(key, isDescending: false));

    /// <summary>Sorts by the key or by something computed from it, the smallest first.</summary>
    public LoomQuery<TKey, TValue> OrderBy<TBy>(Expression<Func<TKey, TValue, TBy>> key) =>
        new(Model.OrderBy(key, isDescending: false));

    /// <inheritdoc cref="LoomQuery{T}.OrderByDescending"/>
    public new LoomQuery<TKey, TValue> OrderByDescending<TBy>(Expression<Func<TValue, TBy>> key) =>
        new(Model.OrderBy(key, isDescending: true));

    /// <summary>Sorts by the key or by something computed from it, the largest first.</summary>
    public LoomQuery<TKey, TValue> OrderByDescending<TBy>(Expression<Func<TKey, TValue, TBy>> key) =>
        new(Model.OrderBy(key, isDescending: true));

    /// <inheritdoc cref="LoomQuery{T}.ThenBy"/>
    public new LoomQuery<TKey, TValue> ThenBy<TBy>(Expression<Func<TValue, TBy>> key) =>
        new(Model.ThenBy(key, isDescending: false));

    /// <summary>Sorts the records that tie so far by their key or by a part of it, the smallest first.</summary>
    public LoomQuery<TKey, TValue> ThenBy<TBy>(Expression<Func<TKey, TValue, TBy>> key) =>
        new(Model.ThenBy(key, isDescending: false));

    /// <inheritdoc cref="LoomQuery{T}.ThenByDescending"/>
    public new LoomQuery<TKey, TValue> ThenByDescending<TBy>(Expression<Func<TValue, TBy>> key) =>
        new(Model.ThenBy(key, isDescending: true));

    /// <summary>Sorts the records that tie so far by their key or by a part of it, the largest first.</summary>
    public LoomQuery<TKey, TValue> ThenByDescending<TBy>(Expression<Func<TKey, TValue, TBy>> key) =>
        new(Model.ThenBy(key, isDescending: true));

    /// <inheritdoc cref="LoomQuery{T}.Reverse"/>
    public new LoomQuery<TKey, TValue> Reverse() => new(base.Reverse().Model);

    /// <inheritdoc cref="LoomQuery{T}.Skip"/>
    public new LoomQuery<TKey, TValue> Skip(int count) => new(base.Skip(count).Model);

    /// <inheritdoc cref="LoomQuery{T}.Take"/>
    public new LoomQuery<TKey, TValue> Take(int count) => new(base.Take(count).Model);

    /// <inheritdoc cref="LoomQuery{T}.WithConsistency"/>
    public new LoomQuery<TKey, TValue> WithConsistency(ReadConsistency consistency) =>
        new(base.WithConsistency(consistency).Model);

    /// <inheritdoc cref="LoomQuery{T}.AtRevision"/>
    public new LoomQuery<TKey, TValue> AtRevision(Revision revision) => new(base.AtRevision(revision).Model);

    /// <summary>Turns the key and the value of each record into a result, as in <c>Select((id, order) => new { id, order.Price })</c>.</summary>
    public LoomQuery<TResult> Select<TResult>(Expression<Func<TKey, TValue, TResult>> selector) =>
        new(Model.Select(selector));

    /// <summary>Groups the records by a part of their key, or by something computed from key and value.</summary>
    public LoomQuery<IGrouping<TBy, TValue>> GroupBy<TBy>(Expression<Func<TKey, TValue, TBy>> key) =>
        GroupBy<TBy>((LambdaExpression)key);

    /// <summary>Returns each record with its key and its revision, in place of its value alone.</summary>
    public LoomQuery<LoomRecord<TKey, TValue>> WithKeys()
    {
        Expression<Func<TKey, TValue, Revision, LoomRecord<TKey, TValue>>> make = (key, value, revision) =>
            new(key, value, revision);
        RecordParameters record = Model.Map.Parameters;
        return new(Model with { Element = Lambdas.Apply(make, record.Key, record.Value, record.Revision) });
    }

    /// <summary>
    /// Deletes all records of the query with their index entries, in one transaction. Inside a transaction's function,
    /// call it on <c>t.Query(…)</c>.
    /// </summary>
    /// <remarks>
    /// One transaction deletes about 150,000 records in a range of keys of a map without indexes, and 15,000 of a map with
    /// two. For more, use <see cref="DeleteInStepsAsync"/>.
    /// </remarks>
    /// <returns>How many records were deleted.</returns>
    /// <exception cref="LoomException">RequestTooExpensive, RequestTooLarge or TooManyOperations, if the query has too
    /// many records. Nothing was applied.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;(long Article, int Number), string&gt; comments = store.Map&lt;(long, int), string&gt;("comments");
    /// int deleted = await comments.Where((key, _) => key.Article == 7).ExecuteDeleteAsync();
    /// </code>
    /// </example>
    public async Task<int> ExecuteDeleteAsync(CancellationToken cancellationToken = default) =>
        (int)await new QueryDelete<TKey, TValue>(Model).RunAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Deletes any number of records with their index entries, in transactions of up to 1,000. It is not atomic, and
    /// works also in a store that is full.
    /// </summary>
    /// <remarks>
    /// Each step is durable, and deletes only records that match the query at that moment. Readers see the records go
    /// step by step, and one that is written meanwhile may stay. It cannot be called inside a transaction, or after Skip or
    /// Take.
    /// </remarks>
    /// <param name="progress">Gets the number that is deleted so far, after each step.</param>
    /// <param name="cancellationToken">Stops the delete. What is deleted by then stays deleted.</param>
    /// <exception cref="OutcomeUnknownException">The delete has stopped halfway. Call it again for the rest.</exception>
    /// <returns>How many records were deleted.</returns>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// long deleted = await names.Where(name => name == "").DeleteInStepsAsync(new Progress&lt;long&gt;(Console.WriteLine));
    /// </code>
    /// </example>
    public Task<long> DeleteInStepsAsync(
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    ) => new QueryDelete<TKey, TValue>(Model).RunInStepsAsync(progress, cancellationToken);
}
