using System.Globalization;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Creates the errors of queries. Each message gives the cause, the outcome and the fix, in that order.</summary>
internal static class QueryErrors
{
    public const string SelectMany =
        "The store returns one result for each record, so it cannot run SelectMany. Write AsAsyncEnumerable().SelectMany(...), which runs in C#.";

    private const string GoOnInCSharp =
        "call AsAsyncEnumerable() before this step. All that follows it runs in C#, on each record that is left";

    public static NotSupportedException Untranslatable(string map, Exception reason) =>
        new(
            $"A query of the map '{map}' cannot run in the store: {reason.Message} Nothing was read. Write that part in another way (docs/reference/queries.md), or {GoOnInCSharp}.",
            reason
        );

    public static NotSupportedException NotJson() =>
        new("The records are not stored as plain JSON, so only their keys can be filtered and sorted.");

    public static NotSupportedException After(string step, string earlier) =>
        new(
            $"{step} cannot follow {earlier} in a query. Nothing was read. Move it before {earlier} if that is what you mean, or {GoOnInCSharp}."
        );

    public static NotSupportedException WholeGroup(string expression) =>
        new(
            $"{expression} needs the records of a group, and the store returns only its Key, and its Count, Sum, Min, Max and Average. Select those, also before ToDictionaryAsync, as in Select(g => new {{ g.Key, Count = g.Count() }}). To count distinct values, group by those too, and count the results in C#."
        );

    public static NotSupportedException LongList(string list, int max) =>
        new(
            string.Create(
                CultureInfo.InvariantCulture,
                $"The list {list} has more than {max:N0} items, so ask for a part of them at a time."
            )
        );

    public static NotSupportedException TooComplex() =>
        new(
            "It has more than 64 sort keys, keys of a group or aggregates, or an expression is nested more than 100 levels deep."
        );

    public static NotSupportedException OtherValue(string record, Exception reason) =>
        new(
            $"A query cannot be answered from the stored form of the record {KeyText.Show(record)}: {reason.Message} Store the value in an automatic property without a converter, or {GoOnInCSharp}.",
            reason
        );

    public static NotSupportedException SlicedSteps(string call) =>
        new(
            $"{call} cannot follow Skip or Take, because each step would find other records there. Nothing was applied. Select the records with Where, or change them in one transaction."
        );

    public static NotSupportedException SlicedPage() =>
        new(
            "ToPageAsync cannot follow Skip or Take, because a cursor takes their place. Nothing was read. For numbered pages, use Skip, Take and ToListAsync, and CountAsync for the total."
        );

    public static InvalidOperationException ThenByAlone() =>
        new("ThenBy must follow OrderBy, OrderByDescending or another ThenBy. Call OrderBy for the first sort key.");

    public static ArgumentException LocalTime() =>
        new(
            "A local DateTime, such as DateTime.Now or DateTime.Today, cannot be a bound of a query, because it depends on the time zone of the process. Nothing was read. Use DateTime.UtcNow, or call ToUniversalTime() on it. For a local day, compare the time itself with its start and its end in UTC, and not its Date."
        );

    public static ArgumentException NullVariable(string name) =>
        new(
            $"{name} is null, and a query needs its value. Nothing was read. To make a filter optional, write: {name} == null || …"
        );

    public static ArgumentException BadCursor(string parameter) =>
        new(
            "The cursor is damaged, or belongs to another query, another cluster or an older version of Loom. Pass NextCursor or PreviousCursor of a page with the same sort and filter, or null for the first page.",
            parameter
        );

    public static InvalidOperationException NoRow(string call, string instead) =>
        new($"{call} has found nothing. If that can happen, {instead}.");

    public static InvalidOperationException SeveralRows(string call) =>
        new($"{call} has found more than one result. If any of them will do, call FirstOrDefaultAsync.");

    public static InvalidOperationException NoValue(Type type) =>
        new(
            $"A result of the type {TypeFacts.NameOf(type)} has no value, because the query has no records or a stored value is null. If that can happen, cast the value in the lambda to {TypeFacts.NameOf(type)}?."
        );

    /// <summary>Creates the exception that C# would throw for the arithmetic of a record, or of a group if that is null.</summary>
    public static ArithmeticException Failed(ArithmeticFailure failure, KeyValue? record)
    {
        string subject = record is null ? "one of its groups" : $"the record {KeyText.Show(KeyText.Of(record.Key))}";
        return failure == ArithmeticFailure.DivideByZero
            ? new DivideByZeroException(
                $"A query divides by zero for {subject}, so it has no answer. Add a condition that the divisor is not 0."
            )
            : new OverflowException(
                $"A query computes a number or a date that is out of range for {subject}, so it has no answer. Cast the operands to a wider type, or add a condition that leaves such values out."
            );
    }

    public static LoomException UnknownEnumName(Type type, string name) =>
        new(
            LoomErrorCode.UnreadableRecord,
            $"A record has the value {KeyText.Show(name)}, which the enum {type.Name} of this process lacks. Nothing was applied. Use a release whose enum has it."
        );

    public static LoomException TooManyGroups(string map, long bytes) =>
        new(
            LoomErrorCode.RequestTooExpensive,
            $"The groups of a query of the map '{map}' need more than {bytes >> 20} MiB of memory. Nothing was applied. Group a part of the records at a time, with Where, or make the report from an export (docs/operate/reports.md)."
        );
}
