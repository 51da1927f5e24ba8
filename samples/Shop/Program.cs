using Loom;
using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddClientEndpoint().AddJobHandler<Mailer>("mail");
builder.Services.AddSingleton<Shop>();

WebApplication app = builder.Build();
app.MapLoomProbes(); // HAProxy asks /lb/write
app.MapLoom(); // for loom and etcdctl, on a port of its own

Shop shop = app.Services.GetRequiredService<Shop>();
app.MapPut("/orders/{id}", shop.PlaceAsync);
app.MapGet("/orders", (CancellationToken ct) => shop.Orders.All());
app.MapPut("/stock/{item}", (string item, Stock stock, CancellationToken ct) => shop.Stock.PutAsync(item, stock, ct));
app.MapGet("/stock/{item}", (string item) => shop.Stock.GetAsync(item, ReadConsistency.Linearizable));
app.MapGet("/mails", (CancellationToken ct) => shop.Mails.ListAsync(cancellationToken: ct));
app.Run();
