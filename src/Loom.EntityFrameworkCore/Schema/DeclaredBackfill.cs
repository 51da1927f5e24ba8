using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>One call of <c>HasBackfill</c>.</summary>
/// <remarks>It is no annotation, because the tools of EF Core write those as code, which they cannot do for a function.</remarks>
/// <param name="Order">Rises with each call, so that a backfill can read the result of an earlier one.</param>
/// <param name="Update">Calls <c>ExecuteUpdateInStepsAsync</c> for all rows.</param>
internal sealed record DeclaredBackfill(long Order, Func<DbContext, CancellationToken, Task> Update)
{
    private static readonly ConditionalWeakTable<IReadOnlyProperty, DeclaredBackfill> All = [];

    private static long count;

    public static void Add(
        IMutableProperty property,
        LambdaExpression value,
        Func<DbContext, CancellationToken, Task> update
    )
    {
        property.SetAnnotation(TableColumn.BackfillSources, string.Join('\n', PropertiesIn(value)));
        All.AddOrUpdate(property, new(Interlocked.Increment(ref count), update));
    }

    /// <summary>Returns the backfills of the model that <c>OnModelCreating</c> has built, in the order of their calls.</summary>
    public static IEnumerable<DeclaredBackfill> AllOf(IModel design) =>
        design
            .GetEntityTypes()
            .SelectMany(entity => entity.GetFlattenedProperties())
            .Distinct()
            .Select(property => All.TryGetValue(property, out DeclaredBackfill? one) ? one : null)
            .OfType<DeclaredBackfill>()
            .OrderBy(one => one.Order);

    /// <summary>Returns the names of the properties of its parameter that a function reads.</summary>
    public static string[] PropertiesIn(LambdaExpression function)
    {
        Reads reads = new(function.Parameters[0]);
        reads.Visit(function.Body);
        return [.. reads.Names];
    }

    private sealed class Reads(ParameterExpression entity) : ExpressionVisitor
    {
        public SortedSet<string> Names { get; } = new(StringComparer.Ordinal);

        protected override Expression VisitMember(MemberExpression node)
        {
            if (IsEntity(node.Expression))
            {
                Names.Add(node.Member.Name);
            }

            return base.VisitMember(node);
        }

        /// <summary>Finds <c>EF.Property</c> and an indexer.</summary>
        protected override Expression VisitMethodCall(MethodCallExpression node)
        {
            if (
                node.Arguments is [.., ConstantExpression { Value: string name }]
                && IsEntity(node.Object ?? node.Arguments[0])
            )
            {
                Names.Add(name);
            }

            return base.VisitMethodCall(node);
        }

        private bool IsEntity(Expression? node) =>
            node is UnaryExpression cast ? IsEntity(cast.Operand) : node == entity;
    }
}
