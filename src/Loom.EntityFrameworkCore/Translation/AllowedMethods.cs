using System.Collections.Frozen;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.RegularExpressions;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Lists the methods of .NET that a query may call. No result depends on the culture of the server.</summary>
/// <remarks>
/// Most run as they are. A method gets a body of its own here if it would use the culture or the time zone, could take any
/// amount of memory or time, or throws where SQL does not. A body gets the instance as its first argument, and no null.
/// </remarks>
internal static class AllowedMethods
{
    private const string OfNumbers =
        "Abs Acos Acosh Asin Asinh Atan Atan2 Atanh Cbrt Ceiling Clamp Cos Cosh DegreesToRadians Exp Floor IsFinite IsInfinity IsNaN Log Log10 Log2 Max Min Pow RadiansToDegrees Round Sign Sin Sinh Sqrt Tan Tanh Truncate";

    private const string OfDays = "Year Month Day DayOfWeek DayOfYear AddYears AddMonths AddDays";
    private const string OfClocks =
        "Hour Minute Second Millisecond Microsecond Nanosecond Ticks Add AddHours AddMinutes op_Subtraction";
    private const string OfTimes =
        $"{OfDays} {OfClocks} Date TimeOfDay AddSeconds AddMilliseconds AddMicroseconds AddTicks Subtract op_Addition .ctor";

    private static readonly TimeSpan RegexTimeout = TimeSpan.FromSeconds(1);

    private static readonly FrozenSet<(Type, string)> Plain = new (Type Type, string Names)[]
    {
        (typeof(Math), OfNumbers),
        (typeof(MathF), OfNumbers),
        (typeof(double), OfNumbers),
        (typeof(float), OfNumbers),
        (typeof(decimal), OfNumbers),
        (typeof(int), OfNumbers),
        (typeof(long), OfNumbers),
        (typeof(string), "Length Chars IsNullOrWhiteSpace ToLowerInvariant ToUpperInvariant"),
        (
            typeof(char),
            "IsDigit IsLetter IsLetterOrDigit IsLower IsUpper IsWhiteSpace ToLowerInvariant ToUpperInvariant"
        ),
        (typeof(Guid), "NewGuid CreateVersion7"),
        (typeof(DateTime), $"{OfTimes} DaysInMonth IsLeapYear"),
        (
            typeof(DateTimeOffset),
            $"{OfTimes} DateTime UtcDateTime UtcTicks Offset ToOffset ToUniversalTime ToUnixTimeSeconds ToUnixTimeMilliseconds FromUnixTimeSeconds FromUnixTimeMilliseconds"
        ),
        (typeof(DateOnly), $"{OfDays} DayNumber FromDayNumber FromDateTime ToDateTime .ctor"),
        (typeof(TimeOnly), $"{OfClocks} IsBetween FromDateTime FromTimeSpan ToTimeSpan .ctor"),
        (
            typeof(TimeSpan),
            "Days Hours Minutes Seconds Milliseconds Microseconds Nanoseconds Ticks TotalDays TotalHours TotalMinutes TotalSeconds TotalMilliseconds TotalMicroseconds Add Subtract Duration Negate FromDays FromHours FromMinutes FromSeconds FromMilliseconds FromTicks op_Addition op_Subtraction op_Multiply op_Division .ctor"
        ),
    }
        .SelectMany(row => row.Names.Split(' ').Select(name => (row.Type, name)))
        .ToFrozenSet();

    /// <summary>Returns a function that makes the body of a method, or null if no query may call it.</summary>
    /// <param name="method">A method, the getter of a property, or a constructor.</param>
    /// <param name="arguments">The types of the instance and of the arguments.</param>
    public static Func<FunctionBody>? Find(MethodBase method, Type[] arguments)
    {
        string name = NameOf(method);
        Type owner = method.DeclaringType!;
        FunctionBody? own =
            owner == typeof(string) ? OfText(name, arguments)
            : owner == typeof(Enumerable) || owner == typeof(MemoryExtensions) ? OfSequence(name, arguments)
            : OfOther(owner, name, arguments, (method as MethodInfo)?.ReturnType);
        if (own is not null)
        {
            return () => own;
        }

        // With only a DateTime, this constructor would take the offset of the server.
        bool usesZone = method is ConstructorInfo && owner == typeof(DateTimeOffset) && arguments is [_];
        bool isPlain =
            !usesZone
            && !method.IsGenericMethod
            && method.GetParameters().All(one => one.ParameterType.IsValueType || one.ParameterType == typeof(string));
        return isPlain && Plain.Contains((owner, name)) ? () => Compile(method) : null;
    }

    public static string NameOf(MethodBase method) =>
        method.Name.StartsWith("get_", StringComparison.Ordinal) ? method.Name[4..] : method.Name;

    private static string Text(object? value) => Values.AsText(value!);

    private static int Int(object? value) => (int)Values.Cast(value!, typeof(int));

    private static FunctionBody? OfText(string name, Type[] types)
    {
        // The last argument may say how to compare. The server's culture counts as the invariant one.
        bool hasComparison = types is [.., var last] && last == typeof(StringComparison);
        Type[] rest = hasComparison ? types[..^1] : types;
        StringComparison How(object?[] all) =>
            (hasComparison ? (StringComparison)Int(all[^1]) : StringComparison.Ordinal) switch
            {
                StringComparison.CurrentCulture => StringComparison.InvariantCulture,
                StringComparison.CurrentCultureIgnoreCase => StringComparison.InvariantCultureIgnoreCase,
                var other => other,
            };

        return (name, rest.Length) switch
        {
            ("StartsWith", 2) => (all, _) => Values.Box(Text(all[0]).StartsWith(Text(all[1]), How(all))),
            ("EndsWith", 2) => (all, _) => Values.Box(Text(all[0]).EndsWith(Text(all[1]), How(all))),
            ("Contains", 2) => (all, _) => Values.Box(Text(all[0]).Contains(Text(all[1]), How(all))),
            ("Equals", 2) when hasComparison => (all, _) =>
                Values.Box(string.Equals(all[0] as string, all[1] as string, How(all))),
            ("IndexOf", 2) => (all, _) => Text(all[0]).IndexOf(Text(all[1]), How(all)),
            ("IndexOf", 3) => (all, _) =>
                Text(all[0]).IndexOf(Text(all[1]), Math.Clamp(Int(all[2]), 0, Text(all[0]).Length), How(all)),
            ("LastIndexOf", 2) => (all, _) => Text(all[0]).LastIndexOf(Text(all[1]), How(all)),
            _ when hasComparison => null,
            ("ToUpper", 1) => (all, _) => Text(all[0]).ToUpperInvariant(),
            ("ToLower", 1) => (all, _) => Text(all[0]).ToLowerInvariant(),
            ("ToString", 1) => (all, _) => all[0],
            ("Trim", 1 or 2) => (all, _) => Text(all[0]).Trim(Trimmed(all)),
            ("TrimStart", 1 or 2) => (all, _) => Text(all[0]).TrimStart(Trimmed(all)),
            ("TrimEnd", 1 or 2) => (all, _) => Text(all[0]).TrimEnd(Trimmed(all)),
            ("Substring", 2 or 3) => (all, _) =>
                Texts.Substring(Text(all[0]), Int(all[1]), all.Length > 2 ? Int(all[2]) : int.MaxValue),
            ("Replace", 3) => (all, _) => Texts.Replace(Text(all[0]), Text(all[1]), Text(all[2])),
            ("PadLeft", 2 or 3) => (all, _) => Text(all[0]).PadLeft(Width(all), all.Length > 2 ? Text(all[2])[0] : ' '),
            ("PadRight", 2 or 3) => (all, _) =>
                Text(all[0]).PadRight(Width(all), all.Length > 2 ? Text(all[2])[0] : ' '),
            _ => null,
        };

        static char[] Trimmed(object?[] all) => all.Length > 1 ? Text(all[1]).ToCharArray() : [];

        static int Width(object?[] all)
        {
            Texts.RequireLength(Int(all[1]));
            return Int(all[1]);
        }
    }

    /// <summary>The methods that treat a text as its characters, or an array as its bytes.</summary>
    private static FunctionBody? OfSequence(string name, Type[] types) =>
        (name, types.Length) switch
        {
            ("FirstOrDefault", 1) when types[0] == typeof(string) => (all, _) => Text(all[0]).FirstOrDefault(),
            ("LastOrDefault", 1) when types[0] == typeof(string) => (all, _) => Text(all[0]).LastOrDefault(),
            ("First", 1) when types[0] == typeof(string) => (all, _) => Text(all[0])[0],
            _ when types is not [var bytes, ..] || bytes != typeof(byte[]) => null,
            ("First", 1) => (all, _) => ((byte[])all[0]!)[0],
            ("ElementAt", 2) => (all, _) => ((byte[])all[0]!)[Int(all[1])],
            ("Any", 1) => (all, _) => Values.Box(((byte[])all[0]!).Length > 0),
            ("Contains", 2) => (all, _) => Values.Box(((byte[])all[0]!).Contains((byte)Int(all[1]))),
            _ => null,
        };

    private static FunctionBody? OfOther(Type owner, string name, Type[] types, Type? result) =>
        (name, types.Length) switch
        {
            ("ToString", 1) when HasPlainText(types[0]) && owner.Assembly == typeof(object).Assembly => (all, _) =>
                Text(all[0]),
            (
                "ToBoolean"
                    or "ToByte"
                    or "ToSByte"
                    or "ToInt16"
                    or "ToUInt16"
                    or "ToInt32"
                    or "ToUInt32"
                    or "ToInt64"
                    or "ToUInt64"
                    or "ToSingle"
                    or "ToDouble"
                    or "ToDecimal"
                    or "ToString",
                1
            ) when owner == typeof(Convert) => (all, _) =>
                Convert.ChangeType(all[0], result!, CultureInfo.InvariantCulture),
            ("Parse", 1) when owner == typeof(Guid) => (all, _) => Guid.Parse(Text(all[0])),
            ("Parse", 1)
                when Type.GetTypeCode(owner) is TypeCode.Boolean or (>= TypeCode.SByte and <= TypeCode.Decimal) => (
                all,
                _
            ) => Values.Cast(Text(all[0]), owner),
            ("IsMatch", 2 or 3) when owner == typeof(Regex) && types[0] == typeof(string) => (all, _) =>
                Values.Box(
                    Regex.IsMatch(
                        Text(all[0]),
                        Text(all[1]),
                        (all.Length > 2 ? (RegexOptions)Int(all[2]) : default) | RegexOptions.CultureInvariant,
                        RegexTimeout
                    )
                ),
            ("ILike", 2 or 3) when owner.Name is nameof(LoomDbFunctionsExtensions) or "NpgsqlDbFunctionsExtensions" => (
                all,
                run
            ) =>
                Values.Box(
                    Texts.Like(
                        Text(all[0]),
                        Text(all[1]),
                        all.Length == 2 ? '\\'
                            : Text(all[2]) is [char escape] ? escape
                            : null,
                        ignoresCase: true,
                        run.Meter
                    )
                ),
            ("UtcNow", 0) when owner == typeof(DateTime) || owner == typeof(DateTimeOffset) => (_, run) =>
                Values.Cast(run.Now, owner),
            ("Now", 0) when owner == typeof(DateTime) => (_, run) => run.Now.ToLocalTime(),
            ("Now", 0) when owner == typeof(DateTimeOffset) => (_, run) => new DateTimeOffset(run.Now).ToLocalTime(),
            ("Today", 0) when owner == typeof(DateTime) => (_, run) => run.Now.ToLocalTime().Date,
            ("ToUniversalTime", 1) when owner == typeof(DateTime) => (all, _) =>
                DateTime.SpecifyKind((DateTime)all[0]!, DateTimeKind.Utc),
            _ => null,
        };

    private static bool HasPlainText(Type type) =>
        !type.IsEnum
        && (
            Type.GetTypeCode(type) != TypeCode.Object
            || type == typeof(Guid)
            || type == typeof(DateTimeOffset)
            || type == typeof(DateOnly)
            || type == typeof(TimeOnly)
            || type == typeof(TimeSpan)
        );

    private static FunctionBody Compile(MethodBase method)
    {
        ParameterExpression all = Expression.Parameter(typeof(object[]));
        bool hasInstance = method is MethodInfo { IsStatic: false };
        IEnumerable<Expression> arguments = method
            .GetParameters()
            .Select((one, i) => Argument(one.ParameterType, hasInstance ? i + 1 : i));
        Expression call = method is MethodInfo named
            ? Expression.Call(hasInstance ? Argument(method.DeclaringType!, 0) : null, named, arguments)
            : Expression.New((ConstructorInfo)method, arguments);

        // The only enum that a method returns is a day of the week, which a query has as a number.
        Expression result = call.Type.IsEnum ? Expression.Convert(call, typeof(int)) : call;
        return Expression
            .Lambda<FunctionBody>(
                Expression.Convert(result, typeof(object)),
                all,
                Expression.Parameter(typeof(PlanRun))
            )
            .Compile();

        Expression Argument(Type type, int position) =>
            Expression.Convert(
                Expression.Call(
                    ((Delegate)Values.Cast).Method,
                    Expression.ArrayIndex(all, Expression.Constant(position)),
                    Expression.Constant(type)
                ),
                type
            );
    }
}
