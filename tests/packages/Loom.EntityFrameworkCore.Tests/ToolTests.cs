using Loom.TestSupport;
using Microsoft.EntityFrameworkCore.Infrastructure;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>
/// Goal: each command of <c>dotnet ef</c> works or says what to do. Method: the real tool, which the test downloads, runs on a
/// web application that still has a migration of its former provider.
/// </summary>
[Category(Tier.Full)]
public sealed class ToolTests
{
    private const string Program = """
        using Loom;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.EntityFrameworkCore.Infrastructure;
        using Microsoft.EntityFrameworkCore.Migrations;

        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        builder.Services.AddDbContext<BlogDb>((services, options) => options.UseLoom(services.GetRequiredService<ILoomStore>()));
        await using WebApplication app = builder.Build();
        await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
        BlogDb db = scope.ServiceProvider.GetRequiredService<BlogDb>();
        db.Add(new Post { Title = "A", Slug = "a", Tags = ["new"] });
        await db.SaveChangesAsync();
        Console.WriteLine($"{db.Model.GetType().Name} has {await db.Posts.CountAsync(post => post.Tags.Contains("new"))} posts");

        public class Post
        {
            public int Id { get; set; }
            public string Title { get; set; } = "";
            public string Slug { get; set; } = "";
            public decimal Price { get; set; }
            public DateTime At { get; set; }
            public List<string> Tags { get; set; } = [];
        }

        public class BlogDb(DbContextOptions<BlogDb> options, IConfiguration settings) : DbContext(options)
        {
            public DbSet<Post> Posts => Set<Post>();

            protected override void OnModelCreating(ModelBuilder model)
            {
                model.Entity<Post>().HasBackfill(post => post.Slug, post => post.Title).HasIndex(post => post.Title);
                model.Entity<Post>().Property(post => post.Price).HasPrecision(9, 2).HasColumnName(settings["Column"] ?? "Price");
                model.Entity<Post>().Property(post => post.At).HasDefaultValueSql("now()");
            }
        }

        [DbContext(typeof(BlogDb)), Migration("20240101000000_Initial")]
        public class Initial : Migration
        {
            protected override void Up(MigrationBuilder migration) => migration.Sql("CREATE EXTENSION citext");
        }
        """;

    private DirectoryInfo folder;

    private string App => Path.Combine(folder.FullName, "app");

    [OneTimeSetUp]
    public void BuildApplication()
    {
        folder = Directory.CreateTempSubdirectory("loom-ef-tool-");
        string version = ProductInfo.GetVersion();
        string libraries = Path.GetDirectoryName(typeof(LoomStore).Assembly.Location)!;
        Directory.CreateDirectory(App);
        File.WriteAllText(Path.Combine(App, "Program.cs"), Program);
        File.WriteAllText(
            Path.Combine(App, "appsettings.json"),
            $$"""{ "Loom": { "DataDirectory": "{{folder.FullName}}/data", "SingleMember": true } }"""
        );
        File.WriteAllText(
            Path.Combine(App, "App.csproj"),
            $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net{Environment.Version.ToString(2)}</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Microsoft.EntityFrameworkCore.Design" Version="{version}" />
                <Reference Include="{libraries}/Loom.Core.dll;{libraries}/Loom.Store.dll;{libraries}/Loom.EntityFrameworkCore.dll" />
              </ItemGroup>
            </Project>
            """
        );
        Interop.Run("dotnet", ["tool", "install", "dotnet-ef", "--version", version, "--tool-path", folder.FullName]);
        Build();
    }

    [OneTimeTearDown]
    public void DeleteApplication() => folder.Delete(recursive: true);

    [Test]
    public void The_commands_for_a_database_and_a_context_work()
    {
        Assert.That(Ef("dbcontext list"), Does.Contain("BlogDb"));
        Assert.That(Ef("dbcontext info"), Does.Contain("Provider name: Loom.EntityFrameworkCore"));
        Assert.That(Ef("migrations has-pending-model-changes"), Does.Contain("No changes"));
        Assert.That(Ef("migrations list"), Does.Contain("_Model (Pending)"));
        Assert.That(Ef("database update"), Does.Contain("does not run the 1 migration classes").And.Contain("Done."));
        Assert.That(Ef("migrations list"), Does.Contain("_Model").And.Not.Contain("(Pending)"));
        Assert.That(
            Ef("database update -- --Column Cost", mayFail: true),
            Does.Contain("HasColumnName(\"Price\")").And.Not.Contain("   at ")
        );

        Ef("dbcontext optimize");
        Build();
        Assert.That(
            Interop.Run("dotnet", ["run", "--no-build", "--project", App]),
            Does.Contain("BlogDbModel has 1 posts")
        );

        Assert.That(Ef("database drop --force"), Does.Contain("Successfully dropped"));
        Assert.That(Ef("migrations list"), Does.Contain("(Pending)"));
    }

    [TestCase("migrations add Next")]
    [TestCase("migrations remove")]
    [TestCase("migrations script")]
    [TestCase("database update Initial")]
    [TestCase("dbcontext script")]
    [TestCase("dbcontext scaffold db Loom.EntityFrameworkCore")]
    public void Another_command_says_what_to_do(string command) =>
        Assert.That(Ef(command, mayFail: true), Does.Contain("the model is the schema").And.Not.Contain("   at "));

    private void Build() => Interop.Run("dotnet", ["build", App, "--disable-build-servers"]);

    private string Ef(string command, bool mayFail = false)
    {
        string[] words = command.Split(' ');
        return Interop.Run(
            Path.Combine(folder.FullName, "dotnet-ef"),
            [.. words[..2], "--no-build", "--project", App, "--startup-project", App, .. words[2..]],
            mayFail: mayFail
        );
    }
}
