using System.Text;
using Loom.AspNetCore;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Page.Tests.Support;

/// <summary>Web applications in this process, each with a member and <c>MapLoom</c>: real disks, and real ports.</summary>
internal sealed class Fleet : IAsyncDisposable
{
    public const string Password = "a password";

    private readonly string directory = Directory.CreateTempSubdirectory("loom-page-").FullName;
    private readonly Dictionary<string, WebApplication> running = [];
    private readonly Dictionary<string, string> urls = [];
    private InitialMember[] members = [];

    public Action<LoomDashboardOptions> Page { get; init; } = _ => { };

    /// <summary>Changes the options of each member last.</summary>
    public Action<LoomOptions> Store { get; init; } = _ => { };

    public string Prefix { get; init; } = "";

    public bool ReadLeases { get; init; }

    public ILoomReplica this[string name] => running[name].Services.GetRequiredService<ILoomReplica>();

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>A name is a datacenter and a digit. The member with the digit 1 votes; the others are standbys.</summary>
    public async Task<Fleet> StartAsync(params string[] names)
    {
        members =
        [
            .. names.Select(name => new InitialMember(
                name,
                name[..^1],
                name[^1] == '1' ? MemberRole.Voter : MemberRole.Standby,
                [$"http://127.0.0.1:{FreePorts.Take()}"]
            )),
        ];
        foreach (string name in names)
        {
            urls[name] = $"http://127.0.0.1:{FreePorts.Take()}";
            await StartMemberAsync(name);
        }

        foreach (string name in names)
        {
            await SettleAsync(name);
        }

        return this;
    }

    public string Url(string name) => $"{urls[name]}{Prefix}/loom";

    public async Task StartMemberAsync(string name)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(
            new WebApplicationOptions
            {
                Args = ["hostBuilder:reloadConfigOnChange=false", $"Kestrel:Endpoints:Loom:Url={urls[name]}"],
                ContentRootPath = directory,
            }
        );
        builder.Logging.ClearProviders();
        builder.Services.Configure(Page);
        builder.Services.AddLoom(options => Configure(options, name)).AddClientEndpoint();
        WebApplication app = builder.Build();
        app.MapGroup(Prefix).MapLoom();
        running[name] = app;
        await app.StartAsync();
    }

    public async Task StopAsync(string name)
    {
        running.Remove(name, out WebApplication? app);
        await app!.StopAsync();
        await app.DisposeAsync();
    }

    /// <summary>Returns when the member has applied all that was committed.</summary>
    public Task SettleAsync(string name) =>
        Wait.UntilAsync(async () =>
        {
            try
            {
                await this[name].ReadBarrierAsync();
                return true;
            }
            catch (LoomException)
            {
                return false;
            }
        });

    /// <summary>Enables the users root and ann. Ann's role "app" may read the keys under app/.</summary>
    public async Task AddUsersAsync(string name)
    {
        ILoomAuth auth = this[name].Auth;
        await auth.AddUserAsync("root", Password);
        await auth.AddRoleAsync("root");
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", Password);
        await auth.AddRoleAsync("app");
        await auth.GrantPermissionAsync("app", new Permission(PermissionKind.Read, KeyRange.Prefix("app/")));
        await auth.GrantRoleAsync("ann", "app");
        await auth.EnableAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(running.Keys.ToArray().Select(StopAsync));
        Directory.Delete(directory, recursive: true);
    }

    private void Configure(LoomOptions options, string name)
    {
        options.Name = name;
        options.Datacenter = name[..^1];
        options.InitialCluster = members.Length > 1 ? members : [];
        options.DataDirectory = Path.Combine(directory, name);
        options.RequestTimeout = TimeSpan.FromSeconds(60);
        options.PasswordCost = 4;
        options.ReadLeases = ReadLeases;

        // A busy machine must not cost a cluster its leader.
        options.ElectionTimeout = TimeSpan.FromSeconds(members.Length > 1 ? 4 : 1);
        Store(options);
    }
}
