using Loom;
using LoomSamples;

await Launcher.TellUnlessServerAsync(Story.TellAsync); // only the sample needs this line

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder
    .Services.AddLoom(builder.Configuration.GetSection("Loom"))
    .AddClientEndpoint()
    .AddMap<Users>()
    .AddMap<Articles>()
    .AddMap<Comments>()
    .AddMap<Follows>()
    .AddMap<Tags>();
builder.Services.AddSingleton<UserApi>().AddSingleton<ArticleApi>().AddProblemDetails();

WebApplication app = builder.Build();
app.UseExceptionHandler(
    new ExceptionHandlerOptions
    {
        AllowStatusCode404Response = true,
        StatusCodeSelector = error => error is KeyNotFoundException ? 404 : 500,
    }
);
app.MapLoomProbes(); // for a load balancer
app.MapLoom(); // for `loom map`, on a port of its own

UserApi users = app.Services.GetRequiredService<UserApi>();
app.MapPost("/users", users.RegisterAsync);
app.MapPut("/users/{name}/follow", users.FollowAsync);
app.MapDelete("/users/{name}/follow", users.UnfollowAsync);

ArticleApi articles = app.Services.GetRequiredService<ArticleApi>();
app.MapPost("/articles", articles.PublishAsync);
app.MapGet("/articles", articles.ListAsync);
app.MapDelete("/articles/{slug}", articles.DeleteAsync);
app.MapPut("/articles/{slug}/comments/{id}", articles.CommentAsync);
app.MapGet("/articles/{slug}/comments", articles.CommentsAsync);
app.MapGet("/feed", articles.FeedAsync);
app.MapGet("/tags", articles.TagsAsync);
app.Run();
