using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Shows EF Core which tables are lists. It then takes the nulls out of a parameter, so that an index can serve its IN.</summary>
internal sealed class ListNulls(
    RelationalParameterBasedSqlProcessorDependencies dependencies,
    RelationalParameterBasedSqlProcessorParameters parameters
) : SqlNullabilityProcessor(dependencies, parameters)
{
    protected override bool IsCollectionTable(TableExpressionBase table, [NotNullWhen(true)] out Expression? collection)
    {
        collection = table is TableValuedFunctionExpression { Name: Functions.Each, Arguments: [var list] }
            ? list
            : null;
        return collection is not null;
    }

    protected override TableExpressionBase UpdateParameterCollection(
        TableExpressionBase table,
        SqlParameterExpression newCollectionParameter
    ) => ((TableValuedFunctionExpression)table).Update([newCollectionParameter]);

    internal sealed class Factory(RelationalParameterBasedSqlProcessorDependencies dependencies)
        : IRelationalParameterBasedSqlProcessorFactory
    {
        public RelationalParameterBasedSqlProcessor Create(RelationalParameterBasedSqlProcessorParameters parameters) =>
            new Processor(dependencies, parameters);
    }

    private sealed class Processor(
        RelationalParameterBasedSqlProcessorDependencies dependencies,
        RelationalParameterBasedSqlProcessorParameters parameters
    ) : RelationalParameterBasedSqlProcessor(dependencies, parameters)
    {
        protected override Expression ProcessSqlNullability(
            Expression queryExpression,
            ParametersCacheDecorator decorator
        ) => new ListNulls(Dependencies, Parameters).Process(queryExpression, decorator);
    }
}
