using Loom.Bench.Bank;

// A web application with the bank's accounts. With --Records=N it loads that many, and exits.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddMap<Accounts>();
WebApplication app = builder.Build();
app.MapLoomProbes();
if (app.Configuration.GetValue<int?>("Records") is not { } records)
{
    await app.RunAsync();
    return;
}

await app.StartAsync();
IEnumerable<Account> all = Enumerable.Range(0, records).Select(id => Account.Open(id, records));
Accounts accounts = app.Services.GetRequiredService<Accounts>();
await accounts.LoadAsync(all, account => account.Id);
await app.StopAsync();

internal sealed class Accounts : LoomMap<long, Account>
{
    public Accounts(ILoomStore store)
        : base(store, "accounts")
    {
        AddIndex("customer", account => account.Customer);
        AddIndex("balance", account => account.Balance);
    }
}
