using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Gives a list that is passed as one parameter its mapping. The plan reads that list itself, and no JSON of it.</summary>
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
            ? table.Update([list.ApplyTypeMapping(new ListMapping(list.Type, ElementMappingOf(table)))])
            : base.VisitExtension(expression);

    /// <summary>Returns the mapping of the column with which the elements are compared, if there is one.</summary>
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
        public override Expression Process(Expression query)
        {
            if (QueryOptions.Of(QueryCompilationContext).SortsNullsLast)
            {
                QueryCompilationContext.AddTag(QueryOptions.NullsLastTag);
            }

            return base.Process(query);
        }

        protected override Expression ProcessTypeMappings(Expression expression) =>
            new ListParameters(Dependencies, RelationalDependencies, RelationalQueryCompilationContext).Process(
                expression
            );
    }
}

/// <summary>The mapping of a parameter that reaches the plan as the application's own collection.</summary>
internal sealed class ListMapping(Type list, RelationalTypeMapping? element)
    : RelationalTypeMapping(new RelationalTypeMappingParameters(new(list, elementMapping: element), "list"))
{
    protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) => this;
}
