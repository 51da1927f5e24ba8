using Loom;
using LoomSamples;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.EntityFrameworkCore;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddJobHandler<ReceiptSender>();
builder.Services.AddDbContext<ShopContext>(
    (services, options) =>
        options.UseLoom(services.GetRequiredService<ILoomStore>(), loom => loom.EnableRetryOnFailure())
);
builder.Services.AddIdentityApiEndpoints<Customer>().AddEntityFrameworkStores<ShopContext>();
builder.Services.AddAuthorization();

// With shared keys, each server accepts the logins of the others.
builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToLoom();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
{
    // There are no migration classes. This creates the tables of the model, with its products.
    scope.ServiceProvider.GetRequiredService<ShopContext>().Database.Migrate();
}

app.MapLoomProbes(); // for a load balancer
app.MapGroup("/account").MapIdentityApi<Customer>();
app.MapGet("/products", ShopApi.ProductsAsync);

RouteGroupBuilder own = app.MapGroup("/").RequireAuthorization();
own.MapPut("/orders/{id}", ShopApi.OrderAsync);
own.MapGet("/orders", ShopApi.OrdersAsync);
own.MapDelete("/account", ShopApi.CloseAccountAsync);
app.Run();
