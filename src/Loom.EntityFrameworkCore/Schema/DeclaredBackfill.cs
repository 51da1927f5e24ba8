using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>One call of <c>HasBackfill</c>.</summary>
/// <remarks>It is no annotation, because the tools of EF Core write those as code, which they cannot do for a function.</remarks>
/// <param name="Order">Rises with each call, so that a backfill can read the result of an earlier one.</param>
/// <param name="Value">Computes the value.</param>
/// <param name="Update">Calls <c>ExecuteUpdateInStepsAsync</c> for all rows.</param>
internal sealed record DeclaredBackfill(
    long Order,
    LambdaExpression Value,
    Func<DbContext, CancellationToken, Task> Update
)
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
        All.AddOrUpdate(property, new(Interlocked.Increment(ref count), value, update));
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

    /// <summary>Returns another entity with a query filter that the value reads, unless it calls <c>IgnoreQueryFilters</c>.</summary>
    /// <remarks>A filter may depend on the context, such as its tenant, and any context may run a backfill for all rows.</remarks>
    public IEntityType? FindFiltered(IModel model)
    {
        Reads reads = new(Value.Parameters[0]);
        reads.Visit(Value.Body);
        return reads.IgnoresFilters
            ? null
            : model
                .GetEntityTypes()
                .FirstOrDefault(one =>
                    reads.Types.Contains(one.ClrType) && one.GetRootType().GetDeclaredQueryFilters().Count > 0
                );
    }

    private sealed class Reads(ParameterExpression entity) : ExpressionVisitor
    {
        public SortedSet<string> Names { get; } = new(StringComparer.Ordinal);

        /// <summary>The types of the members that it reads, and of their elements.</summary>
        public HashSet<Type> Types { get; } = [];

        public bool IgnoresFilters { get; private set; }

        protected override Expression VisitMember(MemberExpression node)
        {
            Types.UnionWith([node.Type, .. node.Type.GenericTypeArguments]);
            if (IsEntity(node.Expression))
            {
                Names.Add(node.Member.Name);
            }

            return base.VisitMember(node);
        }

        /// <summary>Finds <c>EF.Property</c> and an indexer.</summary>
        protected override Expression VisitMethodCall(MethodCallExpression node)
        {
            Types.UnionWith([node.Type, .. node.Type.GenericTypeArguments]);
            IgnoresFilters |= node.Method.Name == nameof(EntityFrameworkQueryableExtensions.IgnoreQueryFilters);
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
