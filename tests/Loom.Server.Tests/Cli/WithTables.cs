using Loom.TestSupport;
using static Loom.TestSupport.RawTables;

namespace Loom.Server.Tests.Cli;

/// <summary>A node with two tables of EF Core: orders with a unique code, and lines that refer to them.</summary>
internal abstract class WithTables : WithReverts
{
    protected const string Orders = "shop/Orders";
    protected const string Lines = "shop/Lines";

    protected static PutOperation Order(long id, string? code = null) =>
        PutRow(Orders, id, $"{{'Id':{id},'Code':'{code ?? $"c{id}"}','Tags':['a']}}");

    protected static PutOperation Line(long id, long? order) =>
        PutRow(Lines, id, $"{{'Id':{id},'OrderId':{(order is null ? "null" : $"{order}")}}}");

    /// <summary>Defines the tables, with the orders 1 and 2. Line 1 belongs to order 1, and line 2 to none.</summary>
    [SetUp]
    public async Task AddShopAsync()
    {
        await new LoomMap<long, Coded>(Node.Store, Orders)
            .AddIndex("code", one => one.Code, unique: true)
            .RebuildAsync();
        await Node.Store.DefineTableAsync(Orders, Shape("integer", ["Id:Int64", "Code:String", "Tags:any"]));
        await Node.Store.DefineTableAsync(
            Lines,
            Shape(
                "integer",
                ["Id:Int64", "OrderId:Int64?"],
                new Core.Shapes.ReferenceShape("FK_Order", ["OrderId"], "Orders", ["Id"])
            )
        );
        await SaveAsync(Order(1), Order(2), Line(1, 1), Line(2, null));
    }

    protected Task SaveAsync(params Operation[] writes) => Node.Store.SaveRowsAsync(writes);

    /// <summary>Adds a table whose rows refer to the code of an order, which is an alternate key.</summary>
    protected Task AddNotesAsync() =>
        Node.Store.DefineTableAsync(
            "shop/Notes",
            Shape(
                "integer",
                ["Id:Int64", "Code:String"],
                new Core.Shapes.ReferenceShape("FK_Code", ["Code"], "Orders", ["Code"])
            )
        );

    internal sealed record Coded(string Code);
}
