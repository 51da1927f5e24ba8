using System.Collections.Concurrent;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.TestNodes;

/// <summary>A replica with a client port, in this process. A test can make it lose responses.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, bool> writes = new(StringComparer.Ordinal);
    private readonly WebMember member;
    private int calls;
    private int posts;

    /// <param name="settings">As for <see cref="WebMember"/>.</param>
    public TestServer(params string[] settings)
        : this(null, settings) { }

    /// <summary>Serves a store in memory.</summary>
    public TestServer(LoomTestProcess process)
        : this(process, []) { }

    private TestServer(LoomTestProcess? process, string[] settings)
    {
        // A busy machine must not cause an election under a call that is not repeated.
        member = new WebMember(["Loom:ElectionTimeout=5s", "Loom:PasswordCost=4", .. settings]);
        member.AddLoom().AddClientEndpoint();
        if (process is not null)
        {
            member.Builder.Services.UseLoomTestStore(process);
        }

        member.App.Use(ServeAsync);
        member.App.MapLoom();
    }

    /// <summary>If set, each write or batch is applied, then this runs, and then the response is dropped. A repeat gets its response.</summary>
    public Func<Task>? BeforeLoss { get; set; }

    /// <summary>Reads and writes wait for this before they are served.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    /// <summary>The requests of clients so far, without their pings.</summary>
    public int Calls => Volatile.Read(ref calls);

    /// <summary>Those of the <see cref="Calls"/> that were plain POSTs over HTTP/1.1.</summary>
    public int Posts => Volatile.Read(ref posts);

    public ILoomReplica Store => member.Store;

    public MemberId Id => Store.Status.Raft.MemberId;

    public string Endpoint => member.ClientAddress;

    /// <summary>Returns when it serves linearizable reads.</summary>
    public async Task<TestServer> StartAsync()
    {
        await member.App.StartAsync();
        await WaitUntilReadyAsync();
        return this;
    }

    /// <summary>The options of a client that calls only this server.</summary>
    public void Configure(LoomClientOptions options) =>
        (options.Endpoints, options.FollowMembers, options.RequestTimeout) = ([Endpoint], false, Wait.Timeout);

    public LoomClient Connect(Action<LoomClientOptions>? change = null)
    {
        LoomClientOptions options = new();
        Configure(options);
        change?.Invoke(options);
        return new LoomClient(options);
    }

    public ValueTask DisposeAsync() => member.DisposeAsync();

    private async Task WaitUntilReadyAsync() =>
        await Wait.UntilAsync(
            () => member.AskAsync(member.Client + "/readyz"),
            response => response.Status == System.Net.HttpStatusCode.OK
        );

    private async Task ServeAsync(HttpContext context, RequestDelegate next)
    {
        // A client sends those two by the clock, and not for each call.
        if (
            context.Request.Path.StartsWithSegments("/loom.v1.Data", out PathString method)
            && method.Value is not ("/Hello" or "/Pace")
        )
        {
            Interlocked.Increment(ref calls);
            Interlocked.Add(ref posts, HttpProtocol.IsHttp11(context.Request.Protocol) ? 1 : 0);
            await Gate;
        }

        if (
            BeforeLoss is not { } beforeLoss
            || context.Request.Path.Value is not ("/loom.v1.Data/Write" or "/loom.v1.Data/Batch")
            || !await IsFirstAsync(context.Request)
        )
        {
            await next(context);
            return;
        }

        context.Response.Body = Stream.Null;
        await next(context);
        await beforeLoss();
        context.Abort();
    }

    private async Task<bool> IsFirstAsync(HttpRequest request)
    {
        MemoryStream body = new();
        await request.Body.CopyToAsync(body);
        (body.Position, request.Body) = (0, body);
        return writes.TryAdd(Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(body.ToArray())), true);
    }

    /// <summary>Each member of a cluster is a test server. It is ready when it serves linearizable reads.</summary>
    public sealed class Kind : MemberKind<TestServer>
    {
        public override async Task<TestServer> StartAsync(ClusterLayout layout, string name)
        {
            TestServer server = new(layout.SettingsOf(name));
            await server.member.App.StartAsync();
            return server;
        }

        public override Task WaitUntilReadyAsync(TestServer member) => member.WaitUntilReadyAsync();

        public override ValueTask StopAsync(TestServer member) => member.DisposeAsync();
    }
}
