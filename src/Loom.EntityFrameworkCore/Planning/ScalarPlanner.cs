using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Turns an expression of one value into the function that computes it.</summary>
internal static class ScalarPlanner
{
    public static Eval[] Plan(this Scope scope, IEnumerable<SqlExpression> all) => [.. all.Select(scope.Plan)];

    public static Eval Plan(this Scope scope, SqlExpression expression)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return expression switch
        {
            ColumnExpression column => OfColumn(scope.Find(column.TableAlias), column),
            SqlConstantExpression constant => Constant(Values.ToStored(constant.TypeMapping, constant.Value)),
            SqlFragmentExpression { Sql: "1" or "(SELECT 1)" } => Constant(1),
            SqlParameterExpression parameter => OfParameter(scope.Context.PositionOf(parameter)),
            SqlBinaryExpression binary => OfBinary(scope, binary),
            SqlUnaryExpression unary => OfUnary(unary, scope.Plan(unary.Operand)),
            CaseExpression choice => OfCase(scope, choice),
            LikeExpression like => OfLike(
                scope.Plan(like.Match),
                scope.Plan(like.Pattern),
                like.EscapeChar is null ? Constant("\\") : scope.Plan(like.EscapeChar)
            ),
            ExistsExpression exists => OfSubquery(scope, exists.Subquery, static (rows, _) => Values.Box(rows.Any())),
            ScalarSubqueryExpression single => OfSubquery(scope, single.Subquery, static (rows, _) =>
                rows.FirstOrDefault()?[0]
            ),
            InExpression membership => OfIn(scope.Plan(membership.Item), scope.PlanSet(membership)),
            JsonScalarExpression json => OfJson(scope, json),
            RowNumberExpression number => OfRowNumber(scope, number),
            SqlFunctionExpression function => AggregatePlanner.TryPlan(scope, function) ?? OfFunction(scope, function),
            CollateExpression => throw new NotSupportedException(
                "Loom has no collations. To ignore case, call EF.Functions.ILike, or compare with ToLower()."
            ),
            _ => throw DbErrors.NoSql(),
        };
    }

    /// <summary>Returns the function that says whether all conditions are true, or null if there are none.</summary>
    public static Func<PlanRun, bool>? PlanTest(this Scope scope, IEnumerable<SqlExpression> conditions)
    {
        Func<PlanRun, bool>[] tests = [.. conditions.Select(one => TypedTests.Plan(scope, one, scope.Plan(one)))];
        return tests.Length > 1 ? Holds : tests.FirstOrDefault();

        bool Holds(PlanRun run)
        {
            foreach (Func<PlanRun, bool> test in tests)
            {
                if (!test(run))
                {
                    return false;
                }
            }

            return true;
        }
    }

    /// <summary>Returns the function that computes the values on the right of IN, as a hash set.</summary>
    public static Eval PlanSet(this Scope scope, InExpression membership)
    {
        if (membership.Subquery is { } subquery)
        {
            return OfSubquery(scope, subquery, static (rows, memory) => SetOf(rows.Select(row => row[0]), memory));
        }

        Eval[] listed = scope.Plan(membership.Values!);
        Eval build = run => SetOf(run.Evaluate(listed), memory: null);
        return membership.Values!.All(one => one is SqlConstantExpression or SqlParameterExpression)
            ? Once(scope, build)
            : build;
    }

    private static Eval Constant(object? value) => _ => value;

    private static Eval OfParameter(int position) => run => run.Arguments[position];

    private static Eval OfColumn(ScopeTable table, ColumnExpression expression)
    {
        int slot = table.Slot;
        if (table.Table?[expression.Name] is { } column)
        {
            return table.Read!.Use(column);
        }

        if (table.Source is not TableValuedFunctionExpression)
        {
            int position = Array.IndexOf(table.Columns, expression.Name);
            return run => ((object?[]?)run.Slots[slot])?[position];
        }

        RelationalTypeMapping mapping = expression.TypeMapping!;
        if (table.Source is TableValuedFunctionExpression { Arguments: [SqlExpression { TypeMapping: ListMapping }] })
        {
            int part = expression.Name == Functions.IndexColumn ? 0 : 1;
            return run => run.Slots[slot] is object?[] item ? Values.ToStored(mapping, item[part]) : null;
        }

        Term name = new(TermKind.Member) { Name = expression.Name };
        return expression.Name switch
        {
            Functions.IndexColumn => run => ((ArrayElement?)run.Slots[slot])?.Index,
            Functions.ValueColumn => run =>
                run.Slots[slot] is ArrayElement element ? JsonPaths.Read(element.Json, mapping) : null,
            _ => run =>
                run.Slots[slot] is ArrayElement element
                    ? JsonPaths.ReadMember(element.Json, name, mapping, isRequired: !expression.IsNullable)
                    : null,
        };
    }

    private static Eval OfBinary(Scope scope, SqlBinaryExpression binary)
    {
        ConvertedValues.RequireComputable(binary);
        Eval left = scope.Plan(binary.Left);

        // The sum of no decimals is the integer 0, which must not turn a division into one of integers.
        if (
            binary.OperatorType == ExpressionType.Divide
            && Type.GetTypeCode(binary.Type) is TypeCode.Decimal or TypeCode.Double or TypeCode.Single
        )
        {
            Eval dividend = left;
            left = run =>
                dividend(run) is var value && Values.IsWhole(value) ? Values.Cast(value!, binary.Type) : value;
        }

        return Operators.Of(binary.OperatorType, left, scope.Plan(binary.Right));
    }

    private static Eval OfUnary(SqlUnaryExpression unary, Eval operand)
    {
        ConvertedValues.RequireComputable(unary);
        Type type = ConvertedValues.TargetOf(unary);
        return unary.OperatorType switch
        {
            ExpressionType.Equal => run => Values.Box(operand(run) is null),
            ExpressionType.NotEqual => run => Values.Box(operand(run) is not null),
            ExpressionType.Convert => run => operand(run) is { } value ? Values.Cast(value, type) : null,
            ExpressionType.Negate => run => Operators.Negate(operand(run)),
            _ => run => Operators.Not(operand(run)),
        };
    }

    private static Eval OfCase(Scope scope, CaseExpression choice)
    {
        Eval subject = choice.Operand is null ? Constant(Values.True) : scope.Plan(choice.Operand);
        Eval[] tests = scope.Plan(choice.WhenClauses.Select(one => one.Test));
        Eval[] results = scope.Plan(choice.WhenClauses.Select(one => one.Result));
        Eval otherwise = choice.ElseResult is null ? Constant(null) : scope.Plan(choice.ElseResult);
        return run =>
        {
            object? wanted = subject(run);
            for (int i = 0; i < tests.Length && wanted is not null; i++)
            {
                if (tests[i](run) is { } value && (value == wanted || ValueEquality.Same(value, wanted)))
                {
                    return results[i](run);
                }
            }

            return otherwise(run);
        };
    }

    private static Eval OfLike(Eval text, Eval pattern, Eval escape) =>
        run =>
            text(run) is { } value && pattern(run) is string wanted && escape(run) is string mark
                ? Values.Box(
                    Texts.Like(
                        Values.AsText(value),
                        wanted,
                        mark is [char one] ? one : null,
                        ignoresCase: false,
                        run.Meter
                    )
                )
                : null;

    private static Eval OfIn(Eval item, Eval set) =>
        run =>
            (HashSet<object?>)set(run)! is not { Count: > 0 } all ? Values.False
            : item(run) is not { } value ? null
            : all.Contains(value) ? Values.True
            : all.Contains(null) ? null
            : Values.False;

    private static HashSet<object?> SetOf(IEnumerable<object?> values, Holding? memory)
    {
        HashSet<object?> set = new(ValueEquality.Instance);
        foreach (object? value in values.Where(set.Add))
        {
            memory?.Add(32 + Values.Weigh(value));
        }

        return set;
    }

    /// <summary>Plans a subquery. One that reads no outer row is computed once, and its result is held until the end.</summary>
    private static Eval OfSubquery(
        Scope scope,
        SelectExpression subquery,
        Func<IEnumerable<object?[]>, Holding, object?> fold
    )
    {
        Query rows = SelectPlanner.Plan(scope.Context, subquery, scope);
        if (scope.Context.AliasesIn(subquery).Count == 0)
        {
            return Once(scope, run => fold(rows(run), new(run.Meter)));
        }

        return run =>
        {
            using Holding memory = new(run.Meter);
            return fold(rows(run), memory);
        };
    }

    private static Eval Once(Scope scope, Eval compute)
    {
        int memo = scope.Context.NewMemo();
        return run => (run.Memos[memo] ??= compute(run) ?? DBNull.Value) is var value and not DBNull ? value : null;
    }

    private static Eval OfJson(Scope scope, JsonScalarExpression json)
    {
        Eval document = scope.Plan(json.Json);
        Term[] names = [.. json.Path.Select(step => new Term(TermKind.Member) { Name = step.PropertyName })];
        Eval?[] indexes = [.. json.Path.Select(step => step.ArrayIndex is null ? null : scope.Plan(step.ArrayIndex))];
        bool endsWithName = indexes is [.., null];
        bool isRequired = !json.IsNullable || ElementOf(json) is { IsNullable: false };
        return run =>
        {
            Scalar part = JsonPaths.Parse(document(run));
            run.Meter.Tick(part.Length >> 10);
            for (int i = 0; i < names.Length - (endsWithName ? 1 : 0); i++)
            {
                part =
                    indexes[i] is not { } index ? JsonPaths.Member(part, names[i])
                    : index(run) is { } position
                        ? JsonPaths.Elements(part).ElementAtOrDefault((int)Values.Cast(position, typeof(int)))
                    : Scalar.Null;
            }

            return endsWithName
                ? JsonPaths.ReadMember(part, names[^1], json.TypeMapping!, isRequired)
                : JsonPaths.Read(part, json.TypeMapping!);
        };
    }

    /// <summary>Finds a path in the model. The expression itself counts as nullable as soon as one of its owners is optional.</summary>
    private static IRelationalJsonElement? ElementOf(JsonScalarExpression json) =>
        json.Path.Aggregate((json.Json as ColumnExpression)?.Column?.JsonElement, (owner, step) =>
            owner is IRelationalJsonArray list
                ? list.ElementType
                : (owner as IRelationalJsonObject)?.Properties.FirstOrDefault(one =>
                    one.PropertyName == step.PropertyName
                )
        );

    private static Eval OfRowNumber(Scope scope, RowNumberExpression number)
    {
        int slot = scope.NewSlot();
        OrderingExpression[] orderings = scope.Context.KeysOf(number.Orderings);
        Eval[] keys = scope.Plan(orderings.Select(one => one.Expression));
        scope.Numberings.Add(
            new(scope.Plan(number.Partitions), keys, [.. orderings.Select(one => one.IsAscending)], slot)
        );
        return run => run.Slots[slot];
    }

    private static Eval OfFunction(Scope scope, SqlFunctionExpression function)
    {
        Eval[] arguments = scope.Plan(function.Arguments ?? []);
        if (function.Name == "COALESCE")
        {
            return arguments.Aggregate((first, second) => run => first(run) ?? second(run));
        }

        if (function is { Name: Functions.CastBack, Arguments: [{ TypeMapping.Converter: { } cast }] })
        {
            Type stored = Values.StoredTypeOf(function.Arguments[0].TypeMapping!);
            return run => arguments[0](run) is { } value ? cast.ConvertFromProvider(Values.Cast(value, stored)) : null;
        }

        FunctionBody body =
            function.Name == Functions.JsonSet
                ? (all, _) =>
                    JsonPaths.Set(
                        (string?)all[0],
                        all.AsSpan(3),
                        JsonPaths.Write(all[1], function.Arguments![2].TypeMapping!)
                    )
                : Functions.Find(function.Name);

        // A regular expression may take a second for one row.
        int cost = function.Name.StartsWith("Regex.", StringComparison.Ordinal) ? 64 : 0;
        return run =>
        {
            object?[] values = run.Evaluate(arguments);
            run.Meter.Tick(values is [string text, ..] ? cost + (text.Length >> 8) : 0);
            return body(values, run);
        };
    }
}
