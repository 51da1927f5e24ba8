using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Translation;

// EF Core offers a provider no public way to make a table of a JSON array. The package is pinned to one major version.
#pragma warning disable EF1001, EF9002

/// <summary>Lets a query read a list or a JSON array as a table, and lets <c>ExecuteUpdate</c> change a part of a document.</summary>
internal sealed class QueryTranslator : RelationalQueryableMethodTranslatingExpressionVisitor
{
    private QueryTranslator(
        QueryableMethodTranslatingExpressionVisitorDependencies dependencies,
        RelationalQueryableMethodTranslatingExpressionVisitorDependencies relational,
        RelationalQueryCompilationContext context
    )
        : base(dependencies, relational, context) { }

    private QueryTranslator(QueryTranslator parent)
        : base(parent) { }

    private SqlAliasManager Aliases => ((RelationalQueryCompilationContext)QueryCompilationContext).SqlAliasManager;

    private RelationalTypeMapping IndexMapping => RelationalDependencies.TypeMappingSource.FindMapping(typeof(int))!;

    protected override QueryableMethodTranslatingExpressionVisitor CreateSubqueryVisitor() => new QueryTranslator(this);

    protected override bool IsNaturallyOrdered(SelectExpression selectExpression) =>
        selectExpression
            is {
                Tables: [TableValuedFunctionExpression { Name: Functions.Each } table, ..],
                Orderings: [{ IsAscending: true, Expression: ColumnExpression { Name: Functions.IndexColumn } index }],
            }
        && index.TableAlias == table.Alias;

    protected override ShapedQueryExpression? TranslatePrimitiveCollection(
        SqlExpression sqlExpression,
        IProperty? property,
        string tableAlias
    )
    {
        // A list with a converter of its own is stored in a form that only the application knows.
        if (sqlExpression.TypeMapping is { ElementTypeMapping: null })
        {
            return null;
        }

        Type element = sqlExpression
            .Type.GetInterfaces()
            .Prepend(sqlExpression.Type)
            .First(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IEnumerable<>))
            .GenericTypeArguments[0];
        Type plain = Nullable.GetUnderlyingType(element) ?? element;
        bool isNullable = property?.GetElementType()?.IsNullable ?? (plain != element || !element.IsValueType);
        ColumnExpression index = IndexOf(tableAlias);
        ColumnExpression value = new(
            Functions.ValueColumn,
            tableAlias,
            plain,
            (RelationalTypeMapping?)sqlExpression.TypeMapping?.ElementTypeMapping,
            isNullable
        );
        SelectExpression select = new(
            [new TableValuedFunctionExpression(tableAlias, Functions.Each, [sqlExpression])],
            value,
            [(index, IndexMapping.Comparer)],
            Aliases
        );
        select.AppendOrdering(new(index, ascending: true));
        Expression shaper = new ProjectionBindingExpression(
            select,
            new ProjectionMember(),
            plain.IsValueType ? typeof(Nullable<>).MakeGenericType(plain) : plain
        );
        return new(select, shaper.Type == element ? shaper : Expression.Convert(shaper, element));
    }

    /// <summary>An element of a list in a column is a part of a document, so <c>ExecuteUpdate</c> can set it.</summary>
    protected override ShapedQueryExpression? TranslateElementAtOrDefault(
        ShapedQueryExpression source,
        Expression index,
        bool returnDefault
    )
    {
        Expression shaper = (source.ShaperExpression as UnaryExpression)?.Operand ?? source.ShaperExpression;
        if (
            returnDefault
            || source.QueryExpression
                is not SelectExpression
                {
                    Tables: [TableValuedFunctionExpression { Arguments: [SqlExpression list] }],
                    Predicate: null,
                    GroupBy: [],
                    IsDistinct: false,
                    Limit: null,
                    Offset: null,
                    Orderings: [_],
                } select
            || !IsNaturallyOrdered(select)
            || list is not (ColumnExpression or JsonScalarExpression)
            || shaper is not ProjectionBindingExpression binding
            || select.GetProjection(binding)
                is not ColumnExpression { Name: Functions.ValueColumn, TypeMapping: { } mapping } element
            || TranslateExpression(index) is not { } position
        )
        {
            return base.TranslateElementAtOrDefault(source, index, returnDefault);
        }

        JsonScalarExpression? part = list as JsonScalarExpression;
        JsonScalarExpression one = new(
            part?.Json ?? list,
            [.. part?.Path ?? [], new(position)],
            element.Type,
            mapping,
            nullable: true
        );
        return source.UpdateQueryExpression(new SelectExpression(one, Aliases));
    }

    protected override ShapedQueryExpression TransformJsonQueryToTable(JsonQueryExpression jsonQueryExpression)
    {
        ColumnExpression column = jsonQueryExpression.JsonColumn;
        string alias = Aliases.GenerateTableAlias(
            jsonQueryExpression.Path.LastOrDefault(step => step.PropertyName is not null).PropertyName ?? column.Name
        );
        SqlExpression array = jsonQueryExpression.Path is []
            ? column
            : new JsonScalarExpression(
                column,
                jsonQueryExpression.Path,
                column.Type,
                column.TypeMapping,
                nullable: true
            );
        SelectExpression select = CreateSelect(
            jsonQueryExpression,
            new TableValuedFunctionExpression(alias, Functions.Each, [array]),
            Functions.IndexColumn,
            typeof(int),
            IndexMapping
        );
        select.AppendOrdering(new(IndexOf(alias), ascending: true));
        ProjectionBindingExpression row = new(select, new ProjectionMember(), typeof(ValueBuffer));
        return new(
            select,
            new RelationalStructuralTypeShaperExpression(jsonQueryExpression.StructuralType, row, nullable: false)
        );
    }

    /// <summary>Any value may be written into a document, because the executor converts it.</summary>
    protected override bool TrySerializeScalarToJson(
        JsonScalarExpression target,
        SqlExpression value,
        [NotNullWhen(true)] out SqlExpression? jsonValue
    )
    {
        jsonValue = value;
        return true;
    }

    protected override SqlExpression? GenerateJsonPartialUpdateSetter(
        Expression target,
        SqlExpression value,
        ref SqlExpression? existingSetterValue
    )
    {
        ISqlExpressionFactory sql = RelationalDependencies.SqlExpressionFactory;
        (SqlExpression document, IReadOnlyList<PathSegment> path, RelationalTypeMapping? mapping) = target
            is JsonScalarExpression scalar
            ? (scalar.Json, scalar.Path, scalar.TypeMapping)
            : (
                ((JsonQueryExpression)target).JsonColumn,
                ((JsonQueryExpression)target).Path,
                ((JsonQueryExpression)target).JsonColumn.TypeMapping
            );

        // The null carries the mapping of the part, which says how its value is written.
        SqlExpression[] arguments =
        [
            existingSetterValue ?? document,
            value,
            sql.Constant(null, value.Type, mapping),
            .. path.Select(step => step.ArrayIndex ?? sql.Constant(step.PropertyName!)),
        ];
        SqlExpression changed = sql.Function(
            Functions.JsonSet,
            arguments,
            nullable: true,
            arguments.Select(_ => false),
            typeof(string),
            document.TypeMapping
        );
        if (existingSetterValue is null)
        {
            return changed;
        }

        existingSetterValue = changed;
        return null;
    }

    private ColumnExpression IndexOf(string alias) =>
        new(Functions.IndexColumn, alias, typeof(int), IndexMapping, nullable: false);

    internal sealed class Factory(
        QueryableMethodTranslatingExpressionVisitorDependencies dependencies,
        RelationalQueryableMethodTranslatingExpressionVisitorDependencies relational
    ) : IQueryableMethodTranslatingExpressionVisitorFactory
    {
        public QueryableMethodTranslatingExpressionVisitor Create(QueryCompilationContext queryCompilationContext) =>
            new QueryTranslator(dependencies, relational, (RelationalQueryCompilationContext)queryCompilationContext);
    }
}
