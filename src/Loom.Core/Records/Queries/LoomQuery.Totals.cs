using System.Linq.Expressions;
using System.Numerics;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom;

// The calls that run a query for one value.
public partial class LoomQuery<T>
{
    /// <summary>Returns whether there is a result. It stops reading at the first one.</summary>
    public Task<bool> AnyAsync(CancellationToken cancellationToken = default) =>
        QueryResults.AnyAsync(Model, cancellationToken);

    /// <summary>Returns whether a result meets a condition. It stops reading at the first one.</summary>
    public Task<bool> AnyAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default) =>
        Where(predicate).AnyAsync(cancellationToken);

    /// <summary>Returns whether all results meet a condition, which is true if there are none.</summary>
    public async Task<bool> AllAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default)
    {
        Expression fails = Expression.Condition(
            Model.BodyOf(predicate),
            Expression.Constant(false),
            Expression.Constant(true)
        );
        return !await QueryResults.AnyAsync(Model.Where(fails), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Counts the results. If the key or an index serves the whole filter, that reads no record.</summary>
    public async Task<int> CountAsync(CancellationToken cancellationToken = default) =>
        checked((int)await LongCountAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Counts the results that meet a condition.</summary>
    public Task<int> CountAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default) =>
        Where(predicate).CountAsync(cancellationToken);

    /// <summary>Counts the results, which may be more than an int holds.</summary>
    public Task<long> LongCountAsync(CancellationToken cancellationToken = default) =>
        QueryResults.CountAsync(Model, cancellationToken);

    /// <summary>Counts the results that meet a condition, which may be more than an int holds.</summary>
    public Task<long> LongCountAsync(
        Expression<Func<T, bool>> predicate,
        CancellationToken cancellationToken = default
    ) => Where(predicate).LongCountAsync(cancellationToken);

    /// <summary>Adds up a number of each result, or returns 0 if there is none. Only the total is rounded.</summary>
    /// <exception cref="OverflowException">The sum does not fit into its type.</exception>
    public Task<TNumber> SumAsync<TNumber>(
        Expression<Func<T, TNumber>> selector,
        CancellationToken cancellationToken = default
    )
        where TNumber : struct, INumber<TNumber> => TotalAsync<TNumber>(TermKind.Sum, selector, cancellationToken);

    /// <summary>Adds up a number of each result, and leaves nulls out. As in LINQ, the sum of nothing is 0.</summary>
    /// <exception cref="OverflowException">The sum does not fit into its type.</exception>
    public Task<TNumber?> SumAsync<TNumber>(
        Expression<Func<T, TNumber?>> selector,
        CancellationToken cancellationToken = default
    )
        where TNumber : struct, INumber<TNumber> => TotalAsync<TNumber?>(TermKind.Sum, selector, cancellationToken);

    /// <summary>Adds up the results, which must be numbers.</summary>
    /// <exception cref="OverflowException">The sum does not fit into its type.</exception>
    public Task<T> SumAsync(CancellationToken cancellationToken = default) =>
        Loom.Core.Values.TypeFacts.IsNumber(ClrValues.Unwrap(typeof(T)))
            ? QueryResults.TotalAsync<T>(Model, TermKind.Sum, Model.Element, cancellationToken)
            : throw new NotSupportedException(
                $"A {typeof(T).Name} is no number. Pass the number to add up, as in SumAsync(order => order.Price)."
            );

    /// <summary>
    /// Returns the smallest value of the results, and leaves nulls out. An index on that value serves it.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no result, and the type cannot be null.</exception>
    public Task<TResult> MinAsync<TResult>(
        Expression<Func<T, TResult>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<TResult>(TermKind.Min, selector, cancellationToken);

    /// <summary>Returns the smallest of the results, which must be single values such as numbers.</summary>
    /// <exception cref="InvalidOperationException">There is no result, and the type cannot be null.</exception>
    public Task<T> MinAsync(CancellationToken cancellationToken = default) =>
        QueryResults.TotalAsync<T>(Model, TermKind.Min, Model.Element, cancellationToken);

    /// <summary>
    /// Returns the largest value of the results, and leaves nulls out. An index on that value serves it.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no result, and the type cannot be null.</exception>
    public Task<TResult> MaxAsync<TResult>(
        Expression<Func<T, TResult>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<TResult>(TermKind.Max, selector, cancellationToken);

    /// <summary>Returns the largest of the results, which must be single values such as numbers.</summary>
    /// <exception cref="InvalidOperationException">There is no result, and the type cannot be null.</exception>
    public Task<T> MaxAsync(CancellationToken cancellationToken = default) =>
        QueryResults.TotalAsync<T>(Model, TermKind.Max, Model.Element, cancellationToken);

    /// <summary>Returns the average of a number of each result.</summary>
    /// <exception cref="InvalidOperationException">There is no result.</exception>
    public Task<double> AverageAsync(
        Expression<Func<T, long>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<double>(TermKind.Average, selector, cancellationToken);

    /// <summary>Returns the average of the numbers that are not null, or null if there are none.</summary>
    public Task<double?> AverageAsync(
        Expression<Func<T, long?>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<double?>(TermKind.Average, selector, cancellationToken);

    /// <summary>Returns the average of a number of each result.</summary>
    /// <exception cref="InvalidOperationException">There is no result.</exception>
    public Task<double> AverageAsync(
        Expression<Func<T, double>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<double>(TermKind.Average, selector, cancellationToken);

    /// <summary>Returns the average of the numbers that are not null, or null if there are none.</summary>
    public Task<double?> AverageAsync(
        Expression<Func<T, double?>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<double?>(TermKind.Average, selector, cancellationToken);

    /// <summary>Returns the average of a number of each result.</summary>
    /// <exception cref="InvalidOperationException">There is no result.</exception>
    public Task<decimal> AverageAsync(
        Expression<Func<T, decimal>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<decimal>(TermKind.Average, selector, cancellationToken);

    /// <summary>Returns the average of the numbers that are not null, or null if there are none.</summary>
    public Task<decimal?> AverageAsync(
        Expression<Func<T, decimal?>> selector,
        CancellationToken cancellationToken = default
    ) => TotalAsync<decimal?>(TermKind.Average, selector, cancellationToken);

    private Task<TResult> TotalAsync<TResult>(TermKind kind, LambdaExpression selector, CancellationToken ct) =>
        QueryResults.TotalAsync<TResult>(Model, kind, Model.BodyOf(selector), ct);
}
