using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>What a copy must know of PostgreSQL: its catalog, its sequences, and how it stores values.</summary>
internal sealed class PostgresEnd(DbContext context, CancellationToken ct) : SqlEnd(context, ct)
{
    public const string Provider = "Npgsql.EntityFrameworkCore.PostgreSQL";

    private const int TimeDigits = 6;
    private const int MaxDecimalDigits = 28;

    private string? defaultSchema;

    protected override int InsertParameters => 2000;

    protected override string IdentityOverride => "OVERRIDING SYSTEM VALUE ";

    /// <summary>It leaves out partitions, and the tables of extensions.</summary>
    protected override string TablesSql =>
        """
            SELECT nspname::text, relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
            WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname <> 'information_schema' AND nspname !~ '^pg_'
              AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
            ORDER BY 1, 2
            """;

    public override async Task<IEnumerable<string>> UnmappedTablesAsync()
    {
        defaultSchema = await ValueAsync("SELECT current_schema()::text").ConfigureAwait(false) as string;
        return await base.UnmappedTablesAsync().ConfigureAwait(false);
    }

    /// <summary>A policy would hide the same rows from the copy and from its comparison.</summary>
    public override async Task<long> CountAsync(ITable table) =>
        await ValueAsync("SELECT row_security_active(@p0)", NameOf(table)).ConfigureAwait(false) is true
            ? throw LoomCopyException.Refused(
                $"Row-level security may hide rows of {table.SchemaQualifiedName} from this user",
                "Connect as a user that has BYPASSRLS"
            )
            : await base.CountAsync(table).ConfigureAwait(false);

    public override async Task<long?> LastIdAsync(IColumn column) =>
        await SequenceOfAsync(column).ConfigureAwait(false) is { } sequence
            ? await NumberAsync(
                    "SELECT pg_sequence_last_value(@p0::regclass) WHERE has_sequence_privilege(@p0, 'SELECT, USAGE')",
                    sequence
                )
                .ConfigureAwait(false)
            : null;

    public override async Task RaiseCounterAsync(IColumn column, long lowest, long highest)
    {
        if (await SequenceOfAsync(column).ConfigureAwait(false) is { } sequence)
        {
            await ValueAsync(
                    $"""
                    SELECT setval(seqrelid, CASE WHEN seqincrement > 0 THEN @p2 ELSE @p1 END) FROM pg_sequence, {sequence}
                    WHERE seqrelid = @p0::regclass AND CASE WHEN seqincrement > 0 THEN @p2 >= last_value ELSE @p1 <= last_value END
                    """,
                    sequence,
                    lowest,
                    highest
                )
                .ConfigureAwait(false);
        }
    }

    /// <summary>Npgsql cuts a time to microseconds, and accepts only the kind and the offset that its column has.</summary>
    public override Func<object, object> FitOf(RelationalTypeMapping mapping)
    {
        string type = mapping.StoreType;
        int? precision = mapping.Precision ?? mapping.Size;
        long unit = (long)Math.Pow(10, 1 + TimeDigits - Math.Min(precision ?? TimeDigits, TimeDigits));
        bool isUtc =
            type.StartsWith("timestamptz", StringComparison.OrdinalIgnoreCase)
            || (
                type.StartsWith("timestamp", StringComparison.OrdinalIgnoreCase)
                && type.EndsWith("with time zone", StringComparison.OrdinalIgnoreCase)
            );
        bool isDate = type.Equals("date", StringComparison.OrdinalIgnoreCase);
        return value =>
            value switch
            {
                // Npgsql stores the largest time as infinity.
                DateTime time => new DateTime(
                    time == DateTime.MaxValue ? time.Ticks
                        : isDate ? time.Date.Ticks
                        : Cut(time.Ticks),
                    isUtc ? DateTimeKind.Utc : DateTimeKind.Unspecified
                ),
                DateTimeOffset time when time == DateTimeOffset.MaxValue => time,
                DateTimeOffset time when isUtc => new DateTimeOffset(Cut(time.UtcTicks), TimeSpan.Zero),
                TimeOnly time => new TimeOnly(Cut(time.Ticks)),
                TimeSpan duration => new TimeSpan(Cut(duration.Ticks)),
                decimal number when precision > 0 => Math.Round(
                    number,
                    Math.Clamp(mapping.Scale ?? 0, 0, MaxDecimalDigits),
                    MidpointRounding.AwayFromZero
                ),
                _ => value,
            };

        long Cut(long ticks) => ticks - (ticks % unit);
    }

    /// <summary>jsonb keeps neither white space nor the order of members, and character(n) pads its text.</summary>
    public override Func<object, string> TextOf(IColumn column) =>
        column.StoreTypeMapping.StoreTypeNameBase.ToUpperInvariant() switch
        {
            "JSONB" => static value => value is string json ? ValueText.OfJson(json) : ValueText.Of(value),
            "CHARACTER" or "CHAR" or "BPCHAR" => static value => ValueText.Of(value).TrimEnd(' '),
            _ => ValueText.Of,
        };

    protected override bool IsInSchema(ITable table, string? schema) => (table.Schema ?? defaultSchema) == schema;

    /// <summary>Returns the sequence of <c>UseHiLo</c>, which only the model knows.</summary>
    private static ISequence? HiLoOf(IProperty property)
    {
        IModel model = property.DeclaringType.Model;
        return Setting("ValueGenerationStrategy") == "SequenceHiLo"
            ? model.FindSequence(
                Setting("HiLoSequenceName") ?? "EntityFrameworkHiLoSequence",
                Setting("HiLoSequenceSchema")
            )
            : null;

        string? Setting(string name) => (property["Npgsql:" + name] ?? model["Npgsql:" + name])?.ToString();
    }

    /// <summary>Returns the quoted name of the sequence that gives a column its values, or null.</summary>
    private async Task<string?> SequenceOfAsync(IColumn column) =>
        await ValueAsync(
                """
                SELECT coalesce(pg_get_serial_sequence(@p0, @p1), (
                  SELECT refobjid::regclass::text FROM pg_attribute
                  JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum
                  JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid
                  JOIN pg_sequence ON seqrelid = refobjid
                  WHERE attrelid = @p0::regclass AND attname = @p1 LIMIT 1))
                """,
                NameOf(column.Table),
                column.Name
            )
            .ConfigureAwait(false) as string
        ?? (HiLoOf(column.PropertyMappings[0].Property) is { } hiLo ? NameOf(hiLo.Name, hiLo.Schema) : null);
}
