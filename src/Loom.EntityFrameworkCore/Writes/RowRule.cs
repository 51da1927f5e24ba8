using System.Globalization;
using System.Text.RegularExpressions;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>A rule of a model that the rows from before that model, or the writes of another, may break.</summary>
/// <param name="Name">The rule in words. The table's shape stores it, and other models parse it, so it is a stored format.</param>
/// <param name="Columns">The columns that it reads.</param>
/// <param name="Holds">Tests one row.</param>
internal sealed partial record RowRule(string Name, TableColumn[] Columns, Func<TableRow, RowView, bool> Holds)
{
    private const string HasValue = " has a value";
    private const string IsNotNull = " is not null";
    private const string IsUnique = " is unique";
    private const string NoRowHas = "no row has ";

    /// <summary>What to do about the stored rows that break it.</summary>
    public string Advice { get; private init; } =
        "Change or delete them with the present release, and then deploy this one";

    /// <summary>The state of the error for a write that breaks it.</summary>
    public string SqlState { get; private init; } = LoomSqlStates.NotNullViolation;

    /// <summary>The name of its constraint, if it is one.</summary>
    public string? Constraint { get; private init; }

    /// <summary>The max length or number of digits, if it is such a limit.</summary>
    public int? Limit { get; private init; }

    /// <summary>Whether a writer that does not know its columns can break it.</summary>
    public bool BindsNewColumns { get; private init; }

    /// <summary>Returns the rule under which a column that old rows read as null may become required.</summary>
    public static RowRule IsStored(TableColumn column) =>
        new($"{column.Name} is required, also in the rows that are older than it", [column], (row, _) =>
            row.Has(column)
        )
        {
            Advice = $"Give them a value with {BackfillOf(column)}",
        };

    /// <summary>Returns the line of a model that gives a column a backfill, for a message.</summary>
    public static string BackfillOf(TableColumn column)
    {
        IProperty? property = column.IsOfShape
            ? null
            : column.Source.PropertyMappings.Select(one => one.Property).FirstOrDefault();
        string target = property switch
        {
            null => $"e.{column.Name}",
            _ when property.IsShadowProperty() || property.IsIndexerProperty() =>
                $"EF.Property<{(Nullable.GetUnderlyingType(property.ClrType) is { } inner ? inner.Name + "?" : property.ClrType.Name)}>(e, \"{property.Name}\")",
            _ => $"e.{property.Name}",
        };
        return $"HasBackfill(e => {target}, e => ...) on the entity";
    }

    /// <summary>Returns the rule that no row is of a class which the model has removed.</summary>
    /// <param name="discriminator">The column that names the class.</param>
    /// <param name="path">That column and the value of the class, as in <c>Discriminator=Cat</c>.</param>
    public static RowRule HasNoSubclass(TableColumn discriminator, string path) =>
        new(NameWithout(path), [discriminator], (row, _) =>
            FormattableString.Invariant($"{discriminator.Name}={row[discriminator]}") != path
        )
        {
            Advice =
                "The model has lost that class. Delete its rows with the present release, or hide them with HasDiscriminator().IsComplete(false)",
        };

    /// <summary>Returns the name of the rule of <see cref="HasNoSubclass"/>.</summary>
    public static string NameWithout(string subclass) => NoRowHas + subclass;

    /// <summary>Returns the name under which a server claims a unique index.</summary>
    public static string NameOfUnique(string index) => index + IsUnique;

    /// <summary>Returns whether an added rule is one that a writer must check. The store checks unique indexes.</summary>
    public static bool IsForWriters(string name, TableShape shape) =>
        !name.EndsWith(IsUnique, StringComparison.Ordinal) && shape.Paths?.ContainsKey(name) != true;

    public static RowRule Of(Reference reference) =>
        new(reference.Rule, reference.Columns, (row, view) =>
            row.ValuesOf(reference.Columns) is var key
            && (key.Contains(null) || view.Find(reference.ParentIndex, key).Any())
        )
        {
            Advice =
                $"Change or delete them with the present release. If {reference.Columns[0].Name} is new, fill it with {BackfillOf(reference.Columns[0])}",
            SqlState = LoomSqlStates.ForeignKeyViolation,
            Constraint = reference.Name,
            BindsNewColumns = true,
        };

    /// <summary>Returns the rules of a table of a model.</summary>
    public static IEnumerable<RowRule> AllOf(Table table) =>
        table
            .Columns.Except(table.Key.Columns)
            .SelectMany(NamesOf)
            .Select(name => Parse(name, table))
            .OfType<RowRule>()
            .Concat(table.Parents.Select(Of))
            .DistinctBy(rule => rule.Name);

    /// <summary>Returns the rule with a name, or null if that is no rule on the columns of one row of this table.</summary>
    public static RowRule? Parse(string name, Table table)
    {
        if (SubjectOf(name, TableShape.IsRequired) is { } subject && table.Find(subject) is { } required)
        {
            return new(name, [required], (row, _) => row[required] is not null || !row.Has(required))
            {
                Advice =
                    $"Give them a value with {BackfillOf(required)}. If this is a rollback, correct them with the later release first",
            };
        }

        if (
            LimitName().Match(name) is { Success: true } match
            && table.Find(match.Groups["column"].Value) is { } limited
        )
        {
            int limit = int.Parse(match.Groups["limit"].ValueSpan, CultureInfo.InvariantCulture);
            bool isLength = match.Groups["length"].Success;
            return new(name, [limited], (row, _) => Fits(row[limited], limit))
            {
                Limit = limit,
                SqlState = isLength ? LoomSqlStates.StringDataRightTruncation : LoomSqlStates.NumericValueOutOfRange,
            };
        }

        return OfDocument(name, table);
    }

    private static string? SubjectOf(string name, string ending) =>
        name.EndsWith(ending, StringComparison.Ordinal) ? name[..^ending.Length] : null;

    private static RowRule? OfDocument(string name, Table table)
    {
        bool mayLack = name.EndsWith(IsNotNull, StringComparison.Ordinal);
        if (
            SubjectOf(name, mayLack ? IsNotNull : HasValue) is not { } path
            || table.Columns.Where(one => one.IsJson && IsInside(one, path)).MaxBy(one => one.Name.Length)
                is not { } column
        )
        {
            return null;
        }

        string[] steps = path[column.Name.Length..].Replace("[]", ".[]", StringComparison.Ordinal).Split('.')[1..];
        Term?[] members = Array.ConvertAll(steps, step =>
            step == "[]" ? null : new Term(TermKind.Member) { Name = step }
        );
        return new(name, [column], (row, _) => HasPart(JsonPaths.Parse(row[column]), members, mayLack))
        {
            Advice =
                "Make that property nullable, or the new object that has it. To require it, first deploy a release in which it is nullable, and set it in those rows",
            BindsNewColumns = !mayLack,
        };

        static bool IsInside(TableColumn column, string path) =>
            path.StartsWith(column.Name + ".", StringComparison.Ordinal)
            || path.StartsWith(column.Name + "[]", StringComparison.Ordinal);
    }

    /// <summary>Returns whether each object at a path has a value for its last step. A null step stands for all elements.</summary>
    private static bool HasPart(Scalar owner, Term?[] steps, bool mayLack)
    {
        if (steps is not [var step, .. var rest])
        {
            return !owner.IsNull;
        }

        if (step is null)
        {
            return JsonPaths.Elements(owner).All(element => HasPart(element, rest, mayLack));
        }

        // An optional owner may be null.
        if (owner.Bytes is not [(byte)'{', ..])
        {
            return true;
        }

        for (JsonItems items = new(owner); items.MoveNext(); )
        {
            if (items.Current.IsNamedBy(step, owner))
            {
                return HasPart(items.Current.ValueIn(owner), rest, mayLack);
            }
        }

        return mayLack || rest.Length > 0;
    }

    private static IEnumerable<string> NamesOf(TableColumn column)
    {
        if (!column.IsNullable)
        {
            yield return column.Name + TableShape.IsRequired;
        }

        if (column.Limits.MaxLength is { } length)
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"{column.Name} has a length of up to {length}");
        }

        if (column.Limits.WholeDigits is { } digits)
        {
            yield return string.Create(
                CultureInfo.InvariantCulture,
                $"{column.Name} has up to {digits} digits before the point"
            );
        }

        foreach (string name in column.IsJson ? NamesOf(column.Name, column.Source.JsonElement) : [])
        {
            yield return name;
        }
    }

    /// <summary>A document that lacks a number reads it as 0, as a row does. But one that lacks a text would read null.</summary>
    private static IEnumerable<string> NamesOf(string path, IRelationalJsonElement? element) =>
        element switch
        {
            IRelationalJsonObject owner => owner.Properties.SelectMany(one =>
                NamesOf($"{path}.{one.PropertyName}", one)
            ),
            IRelationalJsonArray { ElementType: IRelationalJsonObject item } => NamesOf($"{path}[]", item),
            IRelationalJsonArray { IsNullable: false, PropertyName: not null } => [path + HasValue],
            IRelationalJsonArray => [],
            { IsNullable: false, StoreTypeMapping.ClrType: { } type } =>
            [
                path + (type.IsValueType ? IsNotNull : HasValue),
            ],
            _ => [],
        };

    private static bool Fits(object? value, int limit) =>
        value switch
        {
            string text => text.Length <= limit || text.EnumerateRunes().Count() <= limit,
            byte[] bytes => bytes.Length <= limit,
            decimal number => limit > 28 || Math.Abs(number) < (decimal)Math.Pow(10, limit),
            _ => true,
        };

    [GeneratedRegex(
        @"^(?<column>.+) has ((?<length>a length of up to) (?<limit>\d{1,10})|up to (?<limit>-?\d{1,9}) digits before the point)$",
        RegexOptions.Singleline
    )]
    private static partial Regex LimitName();
}
