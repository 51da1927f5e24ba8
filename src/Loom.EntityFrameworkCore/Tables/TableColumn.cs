using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>A column, which is a member of each row's JSON.</summary>
internal sealed class TableColumn
{
    /// <summary>The annotation of a property with a backfill. It has the names of the properties which that reads.</summary>
    public const string BackfillSources = "Loom:Backfill";

    private readonly Func<Scalar, object> read;
    private readonly IColumn? source;

    public TableColumn(IColumn source, int ordinal)
        : this(source.Table.Name, source.Name, ordinal, Values.StoredTypeOf(source.StoreTypeMapping), HoldsJson(source))
    {
        this.source = source;
        IsNullable = source.IsNullable;
        Backfill = source
            .PropertyMappings.Select(one => one.Property[BackfillSources] as string)
            .FirstOrDefault(names => names is not null)
            ?.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Limits = new(this, source);
        Default = ColumnDefault.Of(source, Type);
        Missing = MissingValue();
    }

    /// <summary>Creates a column of another model from its stored shape. It has no limits.</summary>
    /// <param name="table">The name of its table.</param>
    /// <param name="member">Its shape.</param>
    /// <param name="ordinal">Its place in the table.</param>
    /// <param name="type">The type that it stores, or null for JSON.</param>
    public TableColumn(string table, MemberShape member, int ordinal, Type? type)
        : this(table, member.Name, ordinal, type ?? typeof(string), isJson: type is null)
    {
        Missing = Read(Scalar.OfJson(Encoding.UTF8.GetBytes(member.Default ?? "null")));
        Default = new(DefaultKind.Constant) { Constant = Missing };
    }

    private TableColumn(string table, string name, int ordinal, Type type, bool isJson)
    {
        TableName = table;
        Ordinal = ordinal;
        Name = name;
        JsonStart = [(byte)',', .. StoredJson.Write(Name), (byte)':'];
        Type = type;
        IsJson = isJson;
        Form = KeyPart.FormOf(Type, isIndexed: true) ?? KeyForms.String;
        read = IsJson ? static json => Encoding.UTF8.GetString(json.Bytes) : StoredJson.ReaderOf(Type);
        Limits = new(this, source: null);
    }

    public IColumn Source => source ?? throw new InvalidOperationException($"{this} is a column of another model.");

    /// <summary>Whether it comes from a stored shape, and so has no <see cref="Source"/>.</summary>
    public bool IsOfShape => source is null;

    public string TableName { get; }

    public int Ordinal { get; }

    public string Name { get; }

    /// <summary>What stands in front of its value in a row: a comma, its name in quotes, and a colon.</summary>
    public byte[] JsonStart { get; }

    /// <summary>The type of its values in a query. That is string for a column of JSON.</summary>
    public Type Type { get; }

    /// <summary>Whether it holds a list or a document. A row stores that as JSON, and not as a string.</summary>
    public bool IsJson { get; }

    /// <summary>How keys and indexes encode it (<see cref="KeyForms"/>).</summary>
    public string Form { get; }

    /// <summary>Whether it holds integers or Guids, which are equal only if they are the same.</summary>
    public bool IsIdentifier => Form is KeyForms.Integer or KeyForms.Guid;

    public bool IsNullable { get; } = true;

    /// <summary>The names of the properties that its backfill reads, or null if it has none.</summary>
    public string[]? Backfill { get; }

    /// <summary>The base type whose subclasses it tells apart, or null if it is no discriminator.</summary>
    public IEntityType? HierarchyOfDiscriminator =>
        Source.PropertyMappings is [{ Property: { DeclaringType: IEntityType root } property }, ..]
        && root.FindDiscriminatorProperty() == property
            ? root
            : null;

    public ColumnLimits Limits { get; }

    public ColumnDefault Default { get; } = new(DefaultKind.Constant);

    /// <summary>The value that it has in a row which is older than the column.</summary>
    public object? Missing { get; }

    /// <summary>The term that finds its JSON in a row.</summary>
    public Term Member =>
        field ??= new(TermKind.Member, new Term(TermKind.Record))
        {
            Name = Name,
            Value = Missing is null ? Scalar.Null : Scalar.OfJson(JsonOf(Missing)),
        };

    /// <summary>The condition that a row has no value for it: the row lacks it, or has a null although it is required.</summary>
    public Term IsUnfilled
    {
        get
        {
            // Only a member that the row lacks is null with one default, and not with another.
            Term isNull = IsNullWith(Scalar.Null);
            return IsNullable
                ? new(TermKind.And, isNull, new(TermKind.Not, IsNullWith(Scalar.OfJson("0"u8.ToArray()))))
                : isNull;

            Term IsNullWith(Scalar missing) =>
                new(TermKind.In, Member with { Value = missing }) { Values = [Scalar.Null] };
        }
    }

    /// <summary>The term that computes its value for an index.</summary>
    public Term Term => field ??= new(TermKind.Read, Member) { Form = Form };

    /// <summary>Reads its value from its JSON.</summary>
    public object? Read(in Scalar json) => json.IsNull ? null : read(json);

    public byte[] JsonOf(object? value) =>
        IsJson && value is string json ? Encoding.UTF8.GetBytes(json) : StoredJson.Write(value);

    /// <summary>Encodes a value as a part of a row's id, or of a position in an index.</summary>
    /// <param name="value">The value. It may be a number of another type, which a query compares with the column.</param>
    /// <param name="isInIndex">Whether text gets the order of queries.</param>
    public byte[] Encode(object? value, bool isInIndex)
    {
        object? own = value switch
        {
            null => null,
            ulong when Form == KeyForms.Integer => value,
            _ when Form == KeyForms.Integer => Values.Cast(value, typeof(long)),
            _ => Values.Cast(value, Type == typeof(float) ? typeof(double) : Type),
        };
        Scalar scalar = StoredJson.ScalarOf(own);
        return isInIndex ? StoredScalars.WriteIndexed(scalar) : StoredScalars.WriteKey(scalar);
    }

    public override string ToString() => $"{TableName}.{Name}";

    private static bool HoldsJson(IColumn column) =>
        column.StoreTypeMapping is var mapping
        && (
            mapping is StructuralJsonTypeMapping
            || (mapping.ElementTypeMapping is not null && Values.StoredTypeOf(mapping) == typeof(string))
        );

    private object? MissingValue()
    {
        if (Default.Constant is { } constant)
        {
            return Limits.Fit(constant);
        }

        if (IsNullable)
        {
            return null;
        }

        // A release from before the first subclass writes rows of the base class.
        if (HierarchyOfDiscriminator?.GetDiscriminatorValue() is { } ofRoot)
        {
            return Values.ToStored(Source.StoreTypeMapping, ofRoot);
        }

        if (Source.StoreTypeMapping.ClrType is { IsEnum: true } named)
        {
            return Values.ToStored(Source.StoreTypeMapping, Enum.ToObject(named, 0));
        }

        if (IsJson)
        {
            return Source.StoreTypeMapping.ElementTypeMapping is not null || Source.JsonElement is IRelationalJsonArray
                ? "[]"
                : "{}";
        }

        return Type == typeof(string) ? ""
            : Type == typeof(byte[]) ? Array.Empty<byte>()
            : Activator.CreateInstance(Type);
    }
}
