using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.TestSupport;

/// <summary>Defines and writes tables as Loom.EntityFrameworkCore does, without EF Core.</summary>
internal static class RawTables
{
    /// <summary>Returns the shape of a table whose key is its first column. A column is written as <c>Name:Form</c>.</summary>
    public static MapShape Shape(string keyForm, string[] columns, params ReferenceShape[] references)
    {
        string[][] parts = [.. columns.Select(column => column.Split(':'))];
        TypeShape row = new([ShapeForms.Object])
        {
            Members = [.. parts.Select((column, i) => new MemberShape(column[0]) { Type = i + 1 })],
        };
        ValueShape rows = new(ValueShape.Json, [row, .. parts.Select(column => new TypeShape([column[1]]))]);
        return new(new(ValueShape.KeyText, [new([keyForm])]), new() { [1] = rows })
        {
            WrittenVersion = 1,
            Table = new([parts[0][0]]) { References = references },
        };
    }

    public static async Task DefineTableAsync(this ILoomStore store, string table, MapShape shape)
    {
        await store.TransactAsync(StoredShape.Replace(new(table), await store.ShapeOfAsync(table), shape.Write()));
        await store.PutAsync(new PutOperation(new MapKeys(table).Table, shape.Write()));
    }

    public static async Task DropShapeAsync(this ILoomStore store, string table) =>
        await store.TransactAsync(StoredShape.Replace(new(table), await store.ShapeOfAsync(table), next: default));

    public static async Task<byte[]> ShapeOfAsync(this ILoomStore store, string table)
    {
        RangeQuery query = StoredShape.Query(new MapKeys(table).Records);
        RangeResult read = await store.RangeAsync(query, ReadConsistency.Linearizable);
        return read.KeyValues is [KeyValue only] ? only.Value.ToArray() : [];
    }

    public static byte[] RowKey(string table, long id) => new MapKeys(table).Record(KeyPart.WriteUnsigned((ulong)id));

    /// <summary>Returns the put of a row. Its JSON has single quotes in place of double ones.</summary>
    public static PutOperation PutRow(string table, long id, string json) =>
        new(RowKey(table, id), Encoding.UTF8.GetBytes(json.Replace('\'', '"')));

    public static DeleteOperation DeleteRow(string table, long id) => new(KeyRange.Single(RowKey(table, id)));

    /// <summary>Returns a condition on the key of a table that always holds.</summary>
    public static Compare Permit(string table) => Conditions.Version(new MapKeys(table).Table) > -1;

    /// <summary>Commits writes of rows with the condition that each of their tables needs.</summary>
    public static Task<TransactionResult> SaveRowsAsync(this ILoomStore store, params Operation[] writes)
    {
        Transaction all = new([], writes, []);
        IEnumerable<string> tables = all.Written()
            .Select(range => Encoding.UTF8.GetString(range.Start.Span).Split("/r/")[0]);
        return store.TransactAsync(all with { Compares = [.. tables.Distinct().Select(Permit)] });
    }
}
