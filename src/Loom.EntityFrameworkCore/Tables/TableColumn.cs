using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>A column, which is a member of each row's JSON.</summary>
internal sealed class TableColumn
{
    private readonly Func<Scalar, object> read;

    public TableColumn(IColumn source, int ordinal)
    {
        RelationalTypeMapping mapping = source.StoreTypeMapping;
        Source = source;
        Ordinal = ordinal;
        Name = source.Name;
        JsonStart = [(byte)',', .. StoredJson.Write(Name), (byte)':'];
        Type = Values.StoredTypeOf(mapping);
        IsJson =
            mapping is StructuralJsonTypeMapping || (mapping.ElementTypeMapping is not null && Type == typeof(string));
        Form = KeyPart.FormOf(Type, isIndexed: true) ?? KeyForms.String;
        read = IsJson ? static json => Encoding.UTF8.GetString(json.Bytes) : StoredJson.ReaderOf(Type);
        Limits = new(this);
        Default = ColumnDefault.Of(source, Type);
        Missing = MissingValue();
        Member = new(TermKind.Member, new Term(TermKind.Record))
        {
            Name = Name,
            Value = Missing is null ? Scalar.Null : Scalar.OfJson(JsonOf(Missing)),
        };
    }

    public IColumn Source { get; }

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

    public bool IsNullable => Source.IsNullable;

    /// <summary>The base type whose subclasses it tells apart, or null if it is no discriminator.</summary>
    public IEntityType? HierarchyOfDiscriminator =>
        Source.PropertyMappings is [{ Property: { DeclaringType: IEntityType root } property }, ..]
        && root.FindDiscriminatorProperty() == property
            ? root
            : null;

    public ColumnLimits Limits { get; }

    public ColumnDefault Default { get; }

    /// <summary>The value that it has in a row which is older than the column.</summary>
    public object? Missing { get; }

    /// <summary>The term that finds its JSON in a row.</summary>
    public Term Member { get; }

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

    public override string ToString() => $"{Source.Table.Name}.{Name}";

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
