using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Gives a list that is passed as one parameter the mapping of the column with which its elements are compared.</summary>
internal sealed class ListParameters(
    QueryTranslationPostprocessorDependencies dependencies,
    RelationalQueryTranslationPostprocessorDependencies relational,
    RelationalQueryCompilationContext context
) : RelationalTypeMappingPostprocessor(dependencies, relational, context)
{
    protected override Expression VisitExtension(Expression expression) =>
        expression
            is TableValuedFunctionExpression
            {
                Name: Functions.Each,
                Arguments: [SqlParameterExpression { TypeMapping: null } list]
            } table
            ? table.Update([
                list.ApplyTypeMapping(
                    RelationalDependencies.TypeMappingSource.FindMapping(
                        list.Type,
                        QueryCompilationContext.Model,
                        ElementMappingOf(table)
                    )
                ),
            ])
            : base.VisitExtension(expression);

    /// <summary>A list whose elements are compared with nothing gets the usual mapping of their type.</summary>
    private RelationalTypeMapping? ElementMappingOf(TableValuedFunctionExpression table) =>
        TryGetInferredTypeMapping(table.Alias, Functions.ValueColumn, out RelationalTypeMapping? element)
            ? element
            : null;

    internal sealed class Factory(
        QueryTranslationPostprocessorDependencies dependencies,
        RelationalQueryTranslationPostprocessorDependencies relational
    ) : IQueryTranslationPostprocessorFactory
    {
        public QueryTranslationPostprocessor Create(QueryCompilationContext queryCompilationContext) =>
            new Postprocessor(dependencies, relational, (RelationalQueryCompilationContext)queryCompilationContext);
    }

    private sealed class Postprocessor(
        QueryTranslationPostprocessorDependencies dependencies,
        RelationalQueryTranslationPostprocessorDependencies relational,
        RelationalQueryCompilationContext context
    ) : RelationalQueryTranslationPostprocessor(dependencies, relational, context)
    {
        protected override Expression ProcessTypeMappings(Expression expression) =>
            new ListParameters(Dependencies, RelationalDependencies, RelationalQueryCompilationContext).Process(
                expression
            );
    }
}
