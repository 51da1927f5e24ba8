using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Adds <c>string.Join</c> and <c>string.Concat</c> of a group to EF Core's aggregates.</summary>
internal sealed class AggregateTranslators(RelationalAggregateMethodCallTranslatorProviderDependencies dependencies)
    : RelationalAggregateMethodCallTranslatorProvider(dependencies)
{
    public override SqlExpression? Translate(
        IModel model,
        MethodInfo method,
        EnumerableExpression source,
        IReadOnlyList<SqlExpression> arguments,
        IDiagnosticsLogger<DbLoggerCategory.Query> logger
    )
    {
        // EF Core would count the distinct values of *, if it cannot translate the selector.
        if (source is { IsDistinct: true, Selector: not SqlExpression })
        {
            return null;
        }

        if (
            method.DeclaringType != typeof(string)
            || method.Name is not (nameof(string.Join) or nameof(string.Concat))
            || source.Selector is not SqlExpression { TypeMapping.Converter: null } text
            || text.Type != typeof(string)
        )
        {
            return base.Translate(model, method, source, arguments, logger);
        }

        // .NET joins a null as an empty text, and an aggregate would skip it.
        ISqlExpressionFactory sql = Dependencies.SqlExpressionFactory;
        SqlExpression value = sql.Coalesce(text, sql.Constant(""));
        value = source.Predicate is null ? value : sql.Case([new(source.Predicate, value)], elseResult: null);
        SqlExpression[] all =
        [
            source.IsDistinct ? new DistinctExpression(value) : value,
            arguments is [var separator] ? separator : sql.Constant(""),
            .. source.Orderings.SelectMany(
                IEnumerable<SqlExpression> (one) => [one.Expression, sql.Constant(one.IsAscending)]
            ),
        ];
        return sql.Function(
            Functions.StringAggregate,
            all,
            nullable: false,
            all.Select(_ => false),
            typeof(string),
            text.TypeMapping
        );
    }
}
