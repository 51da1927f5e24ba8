using System.Data.Common;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text;
using System.Text.Json;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.Json;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Maps each property by its type in .NET. Of a column type such as numeric(19,4), only the numbers count.</summary>
internal sealed class TypeMappings(
    TypeMappingSourceDependencies dependencies,
    RelationalTypeMappingSourceDependencies relational
) : RelationalTypeMappingSource(dependencies, relational)
{
    private static readonly Dictionary<Type, RelationalTypeMapping> All = new JsonValueReaderWriter[]
    {
        JsonBoolReaderWriter.Instance,
        JsonByteReaderWriter.Instance,
        JsonSByteReaderWriter.Instance,
        JsonInt16ReaderWriter.Instance,
        JsonUInt16ReaderWriter.Instance,
        JsonUInt32ReaderWriter.Instance,
        JsonInt64ReaderWriter.Instance,
        JsonUInt64ReaderWriter.Instance,
        JsonDecimalReaderWriter.Instance,
        JsonDoubleReaderWriter.Instance,
        JsonFloatReaderWriter.Instance,
        JsonStringReaderWriter.Instance,
        JsonCharReaderWriter.Instance,
        JsonByteArrayReaderWriter.Instance,
        JsonGuidReaderWriter.Instance,
        ClockTimes.Instance,
        JsonDateTimeOffsetReaderWriter.Instance,
        JsonDateOnlyReaderWriter.Instance,
        JsonTimeOnlyReaderWriter.Instance,
        JsonTimeSpanReaderWriter.Instance,
    }
        .Select(RelationalTypeMapping (json) => new Plain(json))
        // EF Core casts the mapping of int to this class.
        .Append(new IntTypeMapping(nameof(Int32)))
        .Append(new Document())
        .Append(TextOf<JsonDocument>(json => json.RootElement.GetRawText(), text => JsonDocument.Parse(text, AnyJson)))
        .Append(TextOf<JsonElement>(json => json.GetRawText(), text => JsonElement.Parse(text, AnyJson)))
        .ToDictionary(mapping => mapping.ClrType);

    /// <summary>Reads each text that the application may have parsed with options of its own.</summary>
    private static JsonDocumentOptions AnyJson =>
        new()
        {
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
            MaxDepth = int.MaxValue,
        };

    protected override RelationalTypeMapping? FindMapping(in RelationalTypeMappingInfo mappingInfo) =>
        mappingInfo.ClrType is { } type ? All.GetValueOrDefault(type)?.WithTypeMappingInfo(mappingInfo) : null;

    /// <summary>Maps a type to text. As JSON in the row, the document <c>null</c> could not be told from no document.</summary>
    private static RelationalTypeMapping TextOf<T>(
        Expression<Func<T, string>> write,
        Expression<Func<string, T>> read
    ) =>
        (RelationalTypeMapping)
            new Plain(JsonStringReaderWriter.Instance).WithComposedConverter(
                new ValueConverter<T, string>(write, read)
            );

    private sealed class Plain : RelationalTypeMapping
    {
        public Plain(JsonValueReaderWriter json)
            : base(json.ValueType.Name, json.ValueType, jsonValueReaderWriter: json) { }

        private Plain(RelationalTypeMappingParameters parameters)
            : base(parameters) { }

        protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) =>
            new Plain(parameters);

        /// <summary>The text serves only logs.</summary>
        protected override string GenerateNonNullSqlLiteral(object value) =>
            value is bool || Model.Values.IsNumber(value) && value is not char
                ? Convert.ToString(value, CultureInfo.InvariantCulture)!
                : $"'{(value as string ?? Encoding.UTF8.GetString(StoredJson.Write(value)).Trim('"')).Replace("'", "''", StringComparison.Ordinal)}'";
    }

    /// <summary>Stores a local time in a document without its offset, as a column does. Another server would read another time.</summary>
    private sealed class ClockTimes : JsonValueReaderWriter<DateTime>
    {
        public static ClockTimes Instance { get; } = new();

        public override Expression ConstructorExpression =>
            Expression.Property(null, typeof(ClockTimes), nameof(Instance));

        public override DateTime FromJsonTyped(ref Utf8JsonReaderManager manager, object? existingObject = null) =>
            manager.CurrentReader.GetDateTime();

        public override void ToJsonTyped(Utf8JsonWriter writer, DateTime value) =>
            writer.WriteStringValue(value.Kind == DateTimeKind.Local ? new(value.Ticks) : value);
    }

    /// <summary>The mapping of a column that holds an owned or complex type as JSON. A query has it as text.</summary>
    private sealed class Document : StructuralJsonTypeMapping
    {
        public Document()
            : base("json", typeof(JsonTypePlaceholder), dbType: null) { }

        private Document(RelationalTypeMappingParameters parameters)
            : base(parameters) { }

        public override MethodInfo GetDataReaderMethod() =>
            typeof(DbDataReader).GetMethod(nameof(DbDataReader.GetString))!;

        public override Expression CustomizeDataReaderExpression(Expression expression) =>
            Expression.Call(((Delegate)Open).Method, expression);

        protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) =>
            new Document(parameters);

        protected override string GenerateNonNullSqlLiteral(object value) =>
            $"'{$"{value}".Replace("'", "''", StringComparison.Ordinal)}'";

        private static MemoryStream Open(string json)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(json);
            return new(bytes, 0, bytes.Length, writable: false, publiclyVisible: true);
        }
    }
}
