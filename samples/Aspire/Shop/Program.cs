using Loom;

// sample: aspire-server
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz");
app.MapPost("/visits", (ILoomStore store) => store.IncrementAsync("visits"));
app.MapGet("/visits", (ILoomStore store) => store.GetAsync<long>("visits"));
app.Run();
// end
