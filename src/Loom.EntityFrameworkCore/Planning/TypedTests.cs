using System.Linq.Expressions;
using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Tests a stored column against a parameter without creating an object, as the queries of maps do (<see cref="Scalar"/>).</summary>
/// <remarks>A scan rejects most of its rows by such a test. For the rows that pass, the cost of a box no longer matters.</remarks>
internal static class TypedTests
{
    private delegate bool Test(in Scalar stored, in Scalar given);

    /// <summary>Returns the function that says whether a condition is true.</summary>
    /// <param name="scope">The SELECT.</param>
    /// <param name="condition">The condition.</param>
    /// <param name="general">Computes the condition from boxed values.</param>
    public static Func<PlanRun, bool> Plan(Scope scope, SqlExpression condition, Eval general)
    {
        if (
            PartsOf(condition)
                is not
                (var left, (SqlParameterExpression or SqlConstantExpression) and var right, { } test)
            || StoredColumn(scope, left) is not var (read, column)
            || !(
                column.IsIdentifier
                || column.Type == typeof(string)
                || column.Type == typeof(decimal)
                || column.Type == typeof(DateTime)
            )
        )
        {
            return run => general(run) is true;
        }

        TypedEval stored = read.UseTyped(column);
        Eval value = scope.Plan(right);
        int memo = scope.Context.NewMemo();
        return run =>
            (run.Memos[memo] ??= ScalarOf(value(run), column)) is Scalar given
                ? stored(run) is { IsNull: false } own && test(own, given)
                : general(run) is true;
    }

    /// <summary>Returns the table and the column that an expression names, or null if it is no plain column of a stored table.</summary>
    public static (TableRead Read, TableColumn Column)? StoredColumn(Scope scope, SqlExpression expression) =>
        expression is ColumnExpression named
        && scope.Find(named.TableAlias).Read is { } read
        && read.Table[named.Name] is { IsJson: false } column
            ? (read, column)
            : null;

    /// <summary>Returns a scalar, or <see cref="DBNull"/> for a value that only the general test gets right.</summary>
    private static object ScalarOf(object? value, TableColumn column) =>
        value?.GetType() == column.Type
        && (value is not string text || text == Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)))
            ? StoredJson.ScalarOf(value)
            : DBNull.Value;

    private static (SqlExpression Left, SqlExpression Right, Test? Test)? PartsOf(SqlExpression condition) =>
        condition switch
        {
            SqlBinaryExpression binary => (binary.Left, binary.Right, TestOf(binary.OperatorType)),
            SqlFunctionExpression { Arguments: [var text, var part] } call => (text, part, TestOf(call.Name)),
            _ => null,
        };

    private static Test? TestOf(ExpressionType op) =>
        op switch
        {
            ExpressionType.Equal => static (in a, in b) => a.Equals(b),
            ExpressionType.NotEqual => static (in a, in b) => !a.Equals(b),
            ExpressionType.LessThan => static (in a, in b) => Scalar.Compare(a, b) < 0,
            ExpressionType.LessThanOrEqual => static (in a, in b) => Scalar.Compare(a, b) <= 0,
            ExpressionType.GreaterThan => static (in a, in b) => Scalar.Compare(a, b) > 0,
            ExpressionType.GreaterThanOrEqual => static (in a, in b) => Scalar.Compare(a, b) >= 0,
            _ => null,
        };

    private static Test? TestOf(string function) =>
        function switch
        {
            "String.Contains<String>" => static (in a, in b) => a.Bytes.IndexOf(b.Bytes) >= 0,
            "String.StartsWith<String>" => static (in a, in b) => a.Bytes.StartsWith(b.Bytes),
            "String.EndsWith<String>" => static (in a, in b) => a.Bytes.EndsWith(b.Bytes),
            _ => null,
        };
}
