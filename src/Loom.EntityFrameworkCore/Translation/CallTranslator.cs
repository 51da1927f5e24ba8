using System.Reflection;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Turns the call of an allowed method into a function of the query.</summary>
internal sealed class CallTranslator(ISqlExpressionFactory sql, IRelationalTypeMappingSource types)
{
    /// <summary>The names of the functions that an index can serve.</summary>
    public static readonly string[] StartsWithNames = ["String.StartsWith<String>", "String.StartsWith<Char>"];

    /// <summary>Returns the function for a call, or null if Loom has none.</summary>
    public SqlExpression? Translate(MethodBase method, SqlExpression? instance, IEnumerable<SqlExpression> arguments)
    {
        Type returned = (method as MethodInfo)?.ReturnType ?? method.DeclaringType!;
        Type result = Nullable.GetUnderlyingType(returned) ?? returned;
        SqlExpression[] all =
        [
            .. (instance is null ? arguments : arguments.Prepend(instance))
                .Where(one => one.Type != typeof(DbFunctions))
                .Select(Prepare),
        ];
        if (
            method.DeclaringType is null
            || AllowedMethods.Find(method, Array.ConvertAll(all, one => one.Type)) is not { } create
            || !Array.TrueForAll(all, IsPlain)
            || types.FindMapping(result) is not { } mapping
        )
        {
            return null;
        }

        string shortName = AllowedMethods.NameOf(method).TrimStart('.');
        string parameters = string.Join(',', method.GetParameters().Select(one => one.ParameterType.Name));
        string name = $"{method.DeclaringType.Name}.{shortName}{(parameters.Length > 0 ? $"<{parameters}>" : "")}";

        // EF Core gives a test of null the result that C# would have, and the text of a nullable number is empty.
        object? ofNull =
            shortName == nameof(string.IsNullOrWhiteSpace) ? Values.True
            : result == typeof(bool) && shortName is not ("Parse" or "ToBoolean") ? Values.False
            : shortName == nameof(ToString) && instance is not null && method.DeclaringType != typeof(string) ? ""
            : null;
        Functions.Add(name, () => shortName == nameof(Equals) ? create() : SkippingNulls(create(), ofNull));
        return sql.Function(
            name,
            all,
            nullable: ofNull is null && all.Length > 0,
            all.Select(_ => ofNull is null),
            result,
            mapping
        );
    }

    /// <summary>Returns the call of a function that is no method. It may return null for any arguments.</summary>
    public SqlExpression Call(
        string name,
        Type result,
        IEnumerable<SqlExpression> arguments,
        RelationalTypeMapping? mapping = null
    )
    {
        SqlExpression[] all =
        [
            .. arguments.Select(one =>
                mapping is null ? sql.ApplyDefaultTypeMapping(one) : sql.ApplyTypeMapping(one, mapping)
            ),
        ];
        result = Nullable.GetUnderlyingType(result) ?? result;
        return sql.Function(
            name,
            all,
            nullable: true,
            all.Select(_ => false),
            result,
            mapping ?? types.FindMapping(result)
        );
    }

    /// <summary>A value with a converter reaches the function as the stored value, for which the method means something else.</summary>
    private static bool IsPlain(SqlExpression argument) =>
        argument.TypeMapping is { } mapping
        && (
            mapping.Converter is null
            || (argument.Type.IsEnum && argument is SqlConstantExpression or SqlParameterExpression)
        );

    private static FunctionBody SkippingNulls(FunctionBody body, object? ofNull) =>
        (all, run) => Array.IndexOf(all, null) >= 0 ? ofNull : body(all, run);

    private SqlExpression Prepare(SqlExpression argument)
    {
        if (argument is SqlConstantExpression { Value: char[] letters })
        {
            return sql.ApplyDefaultTypeMapping(sql.Constant(new string(letters)));
        }

        // A cast loses nothing, as when a ulong is stored as a long. Any other converter may work in one direction only.
        return
            argument.TypeMapping?.Converter?.GetType() is { IsGenericType: true } converter
            && converter.GetGenericTypeDefinition() == typeof(CastingConverter<,>)
            && types.FindMapping(argument.Type) is { Converter: null } plain
            ? sql.Function(Functions.CastBack, [argument], nullable: true, [true], argument.Type, plain)
            : sql.ApplyDefaultTypeMapping(argument);
    }
}

/// <summary>Tries EF Core's own translations of a method first, and then Loom's.</summary>
internal sealed class MethodTranslators(RelationalMethodCallTranslatorProviderDependencies dependencies)
    : RelationalMethodCallTranslatorProvider(dependencies)
{
    private readonly CallTranslator calls = new(
        dependencies.SqlExpressionFactory,
        dependencies.RelationalTypeMappingSource
    );

    public override SqlExpression? Translate(
        IModel model,
        SqlExpression? instance,
        MethodInfo method,
        IReadOnlyList<SqlExpression> arguments,
        IDiagnosticsLogger<DbLoggerCategory.Query> logger
    ) => base.Translate(model, instance, method, arguments, logger) ?? calls.Translate(method, instance, arguments);
}

/// <summary>Translates a property as the call of its getter.</summary>
internal sealed class MemberTranslators(
    RelationalMemberTranslatorProviderDependencies dependencies,
    IRelationalTypeMappingSource types
) : RelationalMemberTranslatorProvider(dependencies)
{
    private readonly CallTranslator calls = new(dependencies.SqlExpressionFactory, types);

    public override SqlExpression? Translate(
        SqlExpression? instance,
        MemberInfo member,
        Type returnType,
        IDiagnosticsLogger<DbLoggerCategory.Query> logger
    ) =>
        base.Translate(instance, member, returnType, logger)
        ?? (member is PropertyInfo { GetMethod: { } getter } ? calls.Translate(getter, instance, []) : null);
}
