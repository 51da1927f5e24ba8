using Loom;
using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

// With Loom:Seeds and Loom:Datacenter this server is an observer. Nothing else in the code says so.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));

WebApplication app = builder.Build();
app.MapLoomProbes(); // /readyz succeeds once the replica has caught up

LoomMap<string, Cart> carts = new(app.Services.GetRequiredService<ILoomStore>(), "carts");
app.MapPost("/carts/{user}", (string user) => carts.UpdateAsync(user, cart => new Cart((cart?.Items ?? 0) + 1)));
app.MapGet("/carts/{user}", (string user) => carts.GetAsync(user, ReadConsistency.Linearizable));
app.MapGet("/members", (ILoomReplica replica) => replica.Cluster.Members.Select(member => member.Name));
app.Run();

internal sealed record Cart(int Items);
