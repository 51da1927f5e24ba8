using System.Data.Common;
using System.Linq.Expressions;
using System.Text.RegularExpressions;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Planning;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Plans a statement where another provider would write its SQL. The text, with the plan below it, serves only people.</summary>
internal sealed partial class PlanGenerator(
    QuerySqlGeneratorDependencies dependencies,
    RelationalCommandBuilderDependencies commands
) : QuerySqlGenerator(dependencies)
{
    public override IRelationalCommand GetCommand(Expression queryExpression)
    {
        Plan plan = new(queryExpression);
        IRelationalCommand text = base.GetCommand(queryExpression);
        plan.Form = FormOf(text.CommandText);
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

    /// <summary>Returns a statement on one line, without its constants, which may be secrets.</summary>
    private static string FormOf(string statement) =>
        Columns()
            .Replace(
                Tokens().Replace(statement, token => token.Groups["value"].Success ? "?" : token.Value),
                "SELECT …"
            )
            .ReplaceLineEndings(" ");

    /// <summary>Matches a constant, and also a name or a comment, so that nothing in those is taken for a constant.</summary>
    [GeneratedRegex("""--.*|"[^"]*"|[@\p{L}_]\w*|(?<value>'(?:[^']|'')*'|\d[\w.]*)""")]
    private static partial Regex Tokens();

    /// <summary>Matches a long list of columns, behind which a report would cut off the conditions.</summary>
    [GeneratedRegex("SELECT [^\r\n]{40,}")]
    private static partial Regex Columns();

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
