using Loom;
using LoomSamples;
using Npgsql;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder
    .Services.AddLoom(builder.Configuration.GetSection("Loom"))
    .AddMap<long, Order>("orders")
    .AddSubscription<OrdersToSql>(options => options.TimeToLive = TimeSpan.FromSeconds(5));
builder.Services.AddSingleton(_ => NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("Reports")!));

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz");

// The application writes only to Loom.
app.MapPut("/orders/{id}", (long id, Order order, LoomMap<long, Order> orders) => orders.PutAsync(id, order));
app.MapDelete("/orders/{id}", (long id, LoomMap<long, Order> orders) => orders.DeleteAsync(id));
app.MapGet("/orders", (LoomMap<long, Order> orders, CancellationToken ct) =>
    orders.WithKeys().ToDictionaryAsync(record => record.Key, record => record.Value, ct)
);
app.Run();
