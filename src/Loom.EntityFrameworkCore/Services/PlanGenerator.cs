using System.Data.Common;
using System.Linq.Expressions;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Planning;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Plans a statement where another provider would write its SQL. The text, with the plan below it, serves only people.</summary>
internal sealed class PlanGenerator(
    QuerySqlGeneratorDependencies dependencies,
    RelationalCommandBuilderDependencies commands
) : QuerySqlGenerator(dependencies)
{
    public override IRelationalCommand GetCommand(Expression queryExpression)
    {
        Plan plan = new(queryExpression);
        IRelationalCommand text = base.GetCommand(queryExpression);
        return new RelationalCommand(
            commands,
            text.CommandText + plan.Text,
            text.LogCommandText + plan.Text,
            [new PlanParameter(plan)]
        );
    }

    protected override Expression VisitJsonScalar(JsonScalarExpression jsonScalarExpression)
    {
        Visit(jsonScalarExpression.Json);
        foreach (PathSegment step in jsonScalarExpression.Path)
        {
            Sql.Append(step.PropertyName is { } name ? $"->'{name}'" : "->");
            Visit(step.ArrayIndex);
        }

        return jsonScalarExpression;
    }

    internal sealed class Factory(
        QuerySqlGeneratorDependencies dependencies,
        RelationalCommandBuilderDependencies commands
    ) : IQuerySqlGeneratorFactory
    {
        public QuerySqlGenerator Create() => new PlanGenerator(dependencies, commands);
    }

    /// <summary>EF Core's cache keeps only the text and the parameters of a command, so the plan travels as a parameter.</summary>
    private sealed class PlanParameter(Plan plan) : IRelationalParameter
    {
        public string InvariantName => "plan";

        public void AddDbParameter(DbCommand command, object? value) => AddDbParameter(command, parameterValues: null);

        public void AddDbParameter(DbCommand command, IReadOnlyDictionary<string, object?>? parameterValues) =>
            (
                command as LoomCommand
                ?? throw new NotSupportedException(
                    "An interceptor has wrapped Loom's command, so it cannot get its plan. Nothing was applied. Remove the wrapper, and observe commands with a DbCommandInterceptor."
                )
            ).Bind(plan, parameterValues);
    }
}
