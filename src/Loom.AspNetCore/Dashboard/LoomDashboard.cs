using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using DotNext.Threading;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the dashboard at <c>/loom</c>: its files, its live stream, and its API calls under <c>/loom/api/</c>. It
/// checks each request with <see cref="DashboardGuard"/>, identifies the user, and passes the call to the class that
/// handles it (decision 0043).
/// </summary>
internal sealed class LoomDashboard
{
    public const string Route = "/loom/{**rest}";
    private const string Api = "api/";

    // The max number of local reads that run at once. Others wait for their turn, within their timeout. A login and a
    // stream do not count.
    private const int CallsAtOnce = 4;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly AsyncLock turns = AsyncLock.Semaphore(CallsAtOnce, CallsAtOnce);
    private readonly RequestBudget requests;
    private readonly ResponseBudget responses;
    private readonly Callers callers;
    private readonly ILoomReplica anonymous;
    private readonly DashboardGuard guard;
    private readonly DashboardStream stream;
    private readonly DashboardLogin login;
    private readonly DashboardLists lists;
    private readonly DashboardMaps maps;
    private readonly DashboardActions actions;
    private readonly DashboardCharts charts;
    private readonly DashboardDoctor doctor;

    private LoomDashboard(
        IServiceProvider services,
        ILoomReplica store,
        IReadOnlyCollection<string> hosts,
        RequestBudget budget
    )
    {
        requests = DashboardCall.Within(budget);
        responses = services.GetRequiredService<ResponseBudget>();
        ILogger log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Loom.Server.Page");
        callers = services.GetRequiredService<Callers>();
        anonymous = store.As(LoomIdentity.Anonymous);
        guard = new DashboardGuard(store, hosts);
        DashboardFrames frames = new(store, services.GetRequiredService<NodeAddresses>());
        CancellationToken stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        stream = new DashboardStream(frames, new DashboardSampler(store, frames), stopping);
        charts = new DashboardCharts(store, stopping);
        doctor = new DashboardDoctor(store, stopping);
        login = new DashboardLogin(services.GetRequiredService<Logins>());
        lists = new DashboardLists(store);
        maps = new DashboardMaps(store);
        actions = new DashboardActions(store, log);
    }

    /// <summary>Adds the dashboard's route.</summary>
    /// <param name="routes">The routes to add to. Their service provider must have the services of the API.</param>
    /// <param name="store">The store that the dashboard shows.</param>
    /// <param name="hosts">Further host names under which the dashboard is served without TLS.</param>
    /// <param name="budget">The memory budget for requests, which the rest of the API uses too.</param>
    public static void Map(
        IEndpointRouteBuilder routes,
        ILoomReplica store,
        IReadOnlyCollection<string> hosts,
        RequestBudget budget
    )
    {
        // The dashboard is created at the first request, because in an application the store is not open yet.
        Lazy<LoomDashboard> page = new(
            () => new(routes.ServiceProvider, store, hosts, budget),
            LazyThreadSafetyMode.PublicationOnly
        );
        routes.Map(Route, context => page.Value.ServeAsync(context));
    }

    /// <summary>
    /// Returns whether a path belongs to the dashboard, which checks the origin of its requests itself.
    /// </summary>
    public static bool Serves(PathString path) => path.StartsWithSegments("/loom", StringComparison.OrdinalIgnoreCase);

    private async Task ServeAsync(HttpContext context)
    {
        string rest = context.Request.RouteValues["rest"] as string ?? "";
        DashboardGuard.SetHeaders(context.Response.Headers);
        try
        {
            guard.RequireKnownHost(context);
            if (rest.StartsWith(Api, StringComparison.Ordinal))
            {
                DashboardGuard.RequireOwnPage(context.Request);
                await CallAsync(context, rest[Api.Length..]);
            }
            else if (rest.Length == 0 && context.Request.Path.Value!.EndsWith('/'))
            {
                // The links of the dashboard are relative, so that it also works behind a prefix.
                context.Response.Redirect("../loom");
            }
            else
            {
                await DashboardAssets.SendAsync(context, rest.Length == 0 ? DashboardAssets.Index : rest);
            }
        }
        catch (Exception exception)
            when (exception is DashboardRefusal or LoomException or RpcException or OperationCanceledException)
        {
            if (!context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested)
            {
                await RefuseAsync(context.Response, exception);
            }
        }
    }

    private async Task CallAsync(HttpContext context, string name)
    {
        if (name == "stream")
        {
            await stream.RunAsync(context, () => CallerOf(context));
            return;
        }

        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        limit.CancelAfter(Timeout);
        ILoomReplica caller = name == "login" ? anonymous : CallerOf(context);
        if (name != "login")
        {
            await caller.AdmitToStatusAsync(limit.Token);
        }

        JsonBody sent = JsonBody.Of(context, requests, Timeout);
        try
        {
            JsonElement body = await DashboardCall.ReadBodyAsync(sent, limit.Token);
            DashboardCall call = new(caller, body, limit.Token);
            JsonObject result = await RespondAsync(name, call, context);
            await SendAsync(context.Response, result, limit.Token);
        }
        finally
        {
            sent.Release();
        }
    }

    private Task<JsonObject> RespondAsync(string name, DashboardCall call, HttpContext context) =>
        name switch
        {
            // These calls wait for a quorum or for other members. They take no turn, so that they cannot block local
            // reads.
            "login" => login.LogInAsync(call, context),
            "grants" => DashboardLogin.GrantsAsync(call),
            "change" => actions.ChangeAsync(call, context.Connection),
            "set" => actions.SetAsync(call, context.Connection),
            "transfer" => actions.TransferAsync(call, context.Connection),
            "steer" => actions.SteerAsync(call, context.Connection),
            "watches" => lists.WatchesAsync(call),
            "slow-queries" => lists.SlowQueriesAsync(call),
            "events" => lists.EventsAsync(call),
            "charts" => charts.ReadAsync(call),
            "doctor" => doctor.ReadAsync(call),
            _ => ReadInTurnAsync(name, call),
        };

    private ValueTask SendAsync(HttpResponse response, JsonObject result, CancellationToken token)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(result.ToJsonString());
        if (!responses.TryHold(response, bytes.Length))
        {
            throw DashboardRefusal.Busy("responses");
        }

        response.ContentType = "application/json";
        return response.Body.WriteAsync(bytes, token);
    }

    private async Task<JsonObject> ReadInTurnAsync(string name, DashboardCall call)
    {
        using AsyncLock.Scope held = await turns.AcquireAsync(call.Token);
        return name switch
        {
            "ping" => [],
            "settings" => DashboardActions.Settings(call),
            "keys" => DashboardKeys.List(call),
            "value" => DashboardKeys.Value(call),
            "maps" => await maps.ListAsync(call),
            "map" => await maps.ReadAsync(call),
            "find" => await DashboardQueries.FindAsync(call),
            "history" => await DashboardHistory.ReadAsync(call),
            "leases" => await lists.LeasesAsync(call),
            "locks" => await lists.LocksAsync(call),
            "queues" => await DashboardJobs.QueuesAsync(call),
            "jobs" => await DashboardJobList.ReadAsync(call),
            "workers" => await DashboardJobs.WorkersAsync(call),
            "schedules" => DashboardJobs.Schedules(call),
            "job" => await DashboardJob.ReadAsync(call),
            _ => throw new DashboardRefusal(
                StatusCodes.Status404NotFound,
                "This member has no such call. Reload the page."
            ),
        };
    }

    /// <summary>
    /// Returns the view of the store for the request's token. A client certificate does not count, because a browser
    /// presents it for any page that asks.
    /// </summary>
    private ILoomReplica CallerOf(HttpContext context) =>
        Callers.TokenOf(context.Request.Headers) is null ? anonymous : callers.For(context);

    /// <summary>Sends an error as plain text, because a person reads it, on the dashboard or in place of it.</summary>
    private static Task RefuseAsync(HttpResponse response, Exception exception)
    {
        (response.StatusCode, string text) = exception switch
        {
            DashboardRefusal refusal => (refusal.Status, refusal.Message),
            LoomException refused => (StatusOf(refused), refused.Message),
            RpcException wrong => (StatusCodes.Status400BadRequest, wrong.Status.Detail),
            _ => (
                StatusCodes.Status504GatewayTimeout,
                "The member did not finish this call in time. A change may still be applied, so repeat it only if it is safe to apply twice."
            ),
        };
        if (exception is LoomException { Code: LoomErrorCode code })
        {
            response.Headers[CallMetadata.CodeTrailer] = LoomError.NameOf(code);
        }

        response.ContentType = "text/plain; charset=utf-8";
        return response.WriteAsync(text + "\n");
    }

    private static int StatusOf(LoomException exception) =>
        exception.Code switch
        {
            LoomErrorCode.AuthenticationRequired
            or LoomErrorCode.InvalidToken
            or LoomErrorCode.AuthenticationFailed
            or LoomErrorCode.NoPasswordUser => StatusCodes.Status401Unauthorized,
            LoomErrorCode.PermissionDenied => StatusCodes.Status403Forbidden,
            LoomErrorCode.Compacted => StatusCodes.Status410Gone,

            // The dashboard offers to accept the risk after this status, and after no other.
            _ when exception
                    is MembershipException
                    {
                        Reason: MembershipRefusal.LessTolerance or MembershipRefusal.QuorumInOneDatacenter
                    } => StatusCodes.Status428PreconditionRequired,
            LoomErrorCode.MembershipRefused => StatusCodes.Status409Conflict,
            LoomErrorCode.InvalidRequest or LoomErrorCode.EmptyKey or LoomErrorCode.FutureRevision =>
                StatusCodes.Status400BadRequest,
            _ => StatusCodes.Status503ServiceUnavailable,
        };
}
