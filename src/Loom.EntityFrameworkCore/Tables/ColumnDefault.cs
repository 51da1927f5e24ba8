using System.ComponentModel;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Where the value of a column comes from if a write gives none.</summary>
internal enum DefaultKind
{
    /// <summary>It is <see cref="ColumnDefault.Constant"/>, which may be null.</summary>
    Constant,
    Time,
    NewGuid,

    /// <summary>It is the next number of a counter in the cluster.</summary>
    Counter,

    /// <summary>Each insert and each update gives the row another value.</summary>
    RowVersion,

    /// <summary>It is SQL that Loom cannot compute.</summary>
    Unsupported,
}

/// <summary>The value that the database gives to a column.</summary>
internal sealed partial record ColumnDefault(DefaultKind Kind)
{
    public object? Constant { get; init; }

    /// <summary>The sequence of a counter, or null for an identity column.</summary>
    public ISequence? Sequence { get; private init; }

    /// <param name="column">The column.</param>
    /// <param name="type">The type that it stores.</param>
    public static ColumnDefault Of(IColumn column, Type type)
    {
        if (column.PropertyMappings.Count == 0)
        {
            return new(DefaultKind.Constant);
        }

        IProperty[] properties = [.. column.PropertyMappings.Select(one => one.Property)];
        if (column.IsRowVersion)
        {
            return new(CanBeVersion(type) ? DefaultKind.RowVersion : DefaultKind.Unsupported);
        }

        if (column.DefaultValueSql is { } sql)
        {
            return Parse(sql, column.StoreTypeMapping, column.Table.Model.Model);
        }

        if (column.TryGetDefaultValue(out object? constant))
        {
            return new(DefaultKind.Constant) { Constant = Values.ToStored(null, constant) };
        }

        StoreObjectIdentifier table = StoreObjectIdentifier.Table(column.Table.Name, column.Table.Schema);
        return new(
            IsInteger(type) && properties.Any(one => IsIdentity(one, table))
                ? DefaultKind.Counter
                : DefaultKind.Constant
        );
    }

    /// <summary>Parses the text of <c>HasDefaultValueSql</c>, as it is written for PostgreSQL, SQL Server or SQLite.</summary>
    public static ColumnDefault Parse(string sql, RelationalTypeMapping mapping, IModel model)
    {
        Type type = Values.StoredTypeOf(mapping);
        string text = sql.Trim();
        while (text is ['(', .., ')'])
        {
            text = text[1..^1].Trim();
        }

        if (NextValue().Match(text) is { Success: true } next)
        {
            string[] path = Array.ConvertAll(next.Groups["name"].Value.Split('.'), one => one.Trim('"', '[', ']'));
            string? schema = path is [.., var last, _] ? last : model.GetDefaultSchema();
            ISequence? sequence = model
                .GetSequences()
                .Where(one => one.Name.Equals(path[^1], StringComparison.OrdinalIgnoreCase))
                .MaxBy(one => string.Equals(one.Schema, schema, StringComparison.OrdinalIgnoreCase));
            return new(sequence is not null && IsInteger(type) ? DefaultKind.Counter : DefaultKind.Unsupported)
            {
                Sequence = sequence,
            };
        }

        text = Cast().Replace(text, "");
        if (mapping.ElementTypeMapping is not null)
        {
            return EmptyList().IsMatch(text)
                ? new(DefaultKind.Constant) { Constant = "[]" }
                : new(DefaultKind.Unsupported);
        }

        DefaultKind kind =
            Now().IsMatch(text)
            && (type == typeof(DateTime) || type == typeof(DateTimeOffset) || type == typeof(DateOnly))
                ? DefaultKind.Time
            : NewGuid().IsMatch(text) && (type == typeof(Guid) || type == typeof(string)) ? DefaultKind.NewGuid
            : text.Equals("null", StringComparison.OrdinalIgnoreCase) ? DefaultKind.Constant
            : DefaultKind.Unsupported;
        return kind == DefaultKind.Unsupported && Literal(text, type) is { } constant
            ? new(DefaultKind.Constant) { Constant = constant }
            : new(kind);
    }

    /// <summary>Reads a literal of SQL as a value of a type. It returns null if the text is no such literal.</summary>
    public static object? Literal(string sql, Type type)
    {
        Match quoted = Quoted().Match(sql);
        if (!quoted.Success && !Unquoted().IsMatch(sql))
        {
            return null;
        }

        string text = quoted.Success ? quoted.Groups[1].Value.Replace("''", "'", StringComparison.Ordinal) : sql;
        try
        {
            return text switch
            {
                "0" or "1" when type == typeof(bool) => text == "1",
                _ when type == typeof(DateTime) => DateTime.Parse(
                    text,
                    System.Globalization.CultureInfo.InvariantCulture,
                    System.Globalization.DateTimeStyles.AdjustToUniversal
                ),
                _ when type == typeof(DateTimeOffset) => DateTimeOffset.Parse(
                    text,
                    System.Globalization.CultureInfo.InvariantCulture,
                    System.Globalization.DateTimeStyles.AssumeUniversal
                ),
                _ => TypeDescriptor.GetConverter(type).ConvertFromInvariantString(text),
            };
        }
        catch (Exception misfit) when (misfit is FormatException or ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    public static bool CanBeVersion(Type type) => NewVersion(type) is not null;

    /// <summary>Returns the value for one write. That of a counter comes from the cluster instead.</summary>
    public object? Next(Type type) =>
        Kind switch
        {
            DefaultKind.Constant => Constant,
            DefaultKind.Time when type == typeof(DateOnly) => DateOnly.FromDateTime(DateTime.UtcNow),
            DefaultKind.Time => DateTime.UtcNow,
            DefaultKind.NewGuid => Guid.CreateVersion7(),
            DefaultKind.RowVersion => NewVersion(type),
            _ => throw DbErrors.NoSql(),
        };

    private static bool IsInteger(Type type) => Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64;

    /// <summary>The key of a derived or an owned type repeats that of its principal, and a foreign key comes from its parent.</summary>
    private static bool IsIdentity(IProperty property, StoreObjectIdentifier table) =>
        property.ValueGenerated == ValueGenerated.OnAdd
        && !property
            .GetContainingForeignKeys()
            .Any(key =>
                key.PrincipalEntityType.GetRootType() != key.DeclaringEntityType.GetRootType()
                || (
                    key.DeclaringEntityType.GetTableName() == table.Name
                    && key.Properties.SequenceEqual(key.PrincipalKey.Properties)
                    && key.PrincipalEntityType != key.DeclaringEntityType
                )
            );

    /// <summary>Versions are random, so that no counter makes all writers of a table wait for each other.</summary>
    private static object? NewVersion(Type type) =>
        type switch
        {
            _ when type == typeof(byte[]) => RandomNumberGenerator.GetBytes(8),
            _ when type == typeof(Guid) || type == typeof(string) => Guid.NewGuid(),
            _ when type == typeof(DateTime) || type == typeof(DateTimeOffset) => DateTime.UtcNow,
            _ when type == typeof(int) || type == typeof(uint) => Random.Shared.Next(1, int.MaxValue),

            // JavaScript, which often gets a version for a form, has 53 bits.
            _ when type == typeof(long) || type == typeof(ulong) => Random.Shared.NextInt64(1, 1L << 53),
            _ => null,
        };

    [GeneratedRegex(
        @"^(nextval\s*\(\s*'(?<name>[^']+)'(::regclass)?\s*\)|next\s+value\s+for\s+(?<name>\S+))$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex NextValue();

    [GeneratedRegex(@"^(N?'(\{\}|\[\])'|array\[\])$", RegexOptions.IgnoreCase)]
    private static partial Regex EmptyList();

    [GeneratedRegex(@"::[a-z0-9_ ]+(\[\])?$", RegexOptions.IgnoreCase)]
    private static partial Regex Cast();

    [GeneratedRegex(
        @"^((now|getdate|getutcdate|sysdatetime|sysutcdatetime|sysdatetimeoffset|clock_timestamp|transaction_timestamp|statement_timestamp)\(\)|current_timestamp(\(\d\))?|localtimestamp|datetime\('now'\)|timezone\('utc'(::text)?,\s*now\(\)\))(\s+at\s+time\s+zone\s+'utc')?$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex Now();

    [GeneratedRegex(
        @"^(gen_random_uuid|uuid_generate_v4|uuidv4|uuidv7|newid|newsequentialid)\(\)$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex NewGuid();

    [GeneratedRegex("^N?'((?:[^']|'')*)'$")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"^(-?\d+(\.\d+)?|true|false)$", RegexOptions.IgnoreCase)]
    private static partial Regex Unquoted();
}
