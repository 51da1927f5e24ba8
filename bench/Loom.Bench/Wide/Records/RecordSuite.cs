using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>Records of one shape under random keys, beside PostgreSQL.</summary>
/// <param name="connections">The stores.</param>
/// <param name="shape">The name of the shape.</param>
/// <param name="records">The number of records that are loaded.</param>
internal sealed class RecordSuite<T>(Connections connections, string shape, int records) : Suite
    where T : Item, new()
{
    private readonly Tables<T> tables = new(connections, Invariant($"{shape}_{records}"));

    public override IEnumerable<Case> Cases =>
        [
            .. new ShortReads<T>(tables, records).Cases,
            .. new Scans<T>(tables, records).Cases,
            .. new BulkWork<T>(connections, tables, records).Cases,
            .. new ShortWrites<T>(connections, tables, records).Cases,
        ];

    public override bool HasState => true;

    public override async Task LoadAsync(Side side)
    {
        if (tables.Of(side) is null)
        {
            ITable<T> table = await tables.CreateAsync(
                side,
                Enumerable.Range(0, records).Select(number => Item.Create<T>(number, records))
            );
            await table.SettleAsync();
        }
    }

    public override Task<object?> ReadStateAsync(Side side) =>
        Task.FromResult<object?>(tables.Of(side)!.ReadAllAsync());

    public override ValueTask CloseAsync() => tables.DisposeAsync();
}
